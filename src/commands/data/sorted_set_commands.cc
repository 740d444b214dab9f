// The sorted-set commands that concern single members, and the table of the whole family.
#include "commands/data/sorted_set_commands.h"

#include <cmath>
#include <optional>
#include <string>

#include "commands/core/probes.h"
#include "commands/data/families.h"
#include "commands/data/member_walks.h"
#include "resp/numbers.h"

namespace ashlar::redis::sorted_set_commands {
namespace {

struct AddOptions {
  bool only_new = false;       // NX
  bool only_existing = false;  // XX
  bool only_greater = false;   // GT
  bool only_less = false;      // LT
  bool counts_changes = false;
  bool increments = false;

  bool* flag_named(std::string_view word) {
    if (word.size() != 2) return is_word(word, "incr") ? &increments : nullptr;
    if (is_word(word, "nx")) return &only_new;
    if (is_word(word, "xx")) return &only_existing;
    if (is_word(word, "gt")) return &only_greater;
    if (is_word(word, "lt")) return &only_less;
    return is_word(word, "ch") ? &counts_changes : nullptr;
  }
  bool needs_old_score() const {
    return only_new || only_existing || only_greater || only_less || increments;
  }
};

// Returns the pairs of a score and a name that follow the options.
Result<Arguments> parse_add_options(Arguments rest, AddOptions* options) {
  for (; !rest.empty(); rest = rest.subspan(1)) {
    bool* const flag = options->flag_named(rest[0]);
    if (flag == nullptr) break;
    *flag = true;
  }
  if (rest.empty() || rest.size() % 2 != 0) return syntax_error();
  if (options->only_new && options->only_existing) {
    return command_error("ERR XX and NX options at the same time are not compatible");
  }
  if (int{options->only_new} + int{options->only_greater} + int{options->only_less} > 1) {
    return command_error("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (options->increments && rest.size() > 2) {
    return command_error("ERR INCR option supports a single increment-element pair");
  }
  for (std::size_t at = 0; at < rest.size(); at += 2)
    ASHLAR_TRY(double_argument(rest[at]).status());
  return rest;
}

// False if the options leave the member alone. Otherwise *score becomes its new score.
Result<bool> apply_add_options(SortedSet& set, const AddOptions& options, std::string_view name,
                               double* score) {
  if (!options.needs_old_score()) return true;
  ASHLAR_TRY_ASSIGN(const std::optional<double> old, set.score(name));
  if (!old) return !options.only_existing;
  if (options.only_new) return false;
  if (options.increments) *score += *old;
  if (std::isnan(*score)) return command_error("ERR resulting score is not a number (NaN)");
  return (!options.only_greater || *score > *old) && (!options.only_less || *score < *old);
}

void reply_score(Reply& reply, std::optional<double> score) {
  score ? reply.real(*score) : reply.null();
}

Status add_with_options(Call& call, Arguments arguments, AddOptions options) {
  ASHLAR_TRY_ASSIGN(const Arguments pairs, parse_add_options(arguments, &options));
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  int64_t added = 0;
  int64_t changed = 0;
  std::optional<double> last_score;
  auto ahead = members_ahead(set.collection(), pairs.subspan(1), 2);
  for (std::size_t at = 0; at < pairs.size(); at += 2) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(double score, double_argument(pairs[at]));
    ASHLAR_TRY_ASSIGN(const bool applies, apply_add_options(set, options, pairs[at + 1], &score));
    if (!applies) continue;
    ASHLAR_TRY_ASSIGN(const std::optional<double> old, set.add(pairs[at + 1], score));
    added += old ? 0 : 1;
    changed += old == score ? 0 : 1;
    last_score = score;
  }
  if (options.increments) {
    reply_score(call.reply, last_score);
  } else {
    call.reply.integer(options.counts_changes ? changed : added);
  }
  if (changed > 0) notify(call, kSortedSetEvent, options.increments ? "zincr" : "zadd");
  return changed > 0 ? set.save() : Status();
}

Status zadd(Call& call) {
  return add_members(call, call.args.subspan(2));
}

Status zincrby(Call& call) {
  return add_with_options(call, call.args.subspan(2), {.increments = true});
}

Status zrem(Call& call) {
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  const uint64_t before = set.size();
  auto ahead = members_ahead(set.collection(), call.args.subspan(2));
  for (const std::string_view name : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY(set.remove(name).status());
  }
  call.reply.integer(static_cast<int64_t>(before - set.size()));
  if (set.size() == before) return {};
  notify_removal(call, kSortedSetEvent, call.command.name, call.key(1), set.size());
  return set.save();
}

Status zcard(Call& call) {
  return member_walks::count_members(call, KeyType::kSortedSet);
}

Status zscore(Call& call) {
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  auto ahead = members_ahead(set.collection(), call.args.subspan(2));
  for (const std::string_view name : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const std::optional<double> score, set.score(name));
    reply_score(call.reply, score);
  }
  return {};
}

Status zmscore(Call& call) {
  call.reply.array(call.args.size() - 2);
  return zscore(call);
}

template <bool kReverse>
Status zrank(Call& call) {
  if (call.args.size() > 4) return arity_error(call.command.name);
  const bool with_score = call.args.size() == 4;
  if (with_score && !is_word(call.args[3], "withscore")) return syntax_error();
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(const std::optional<double> score, set.score(call.args[2]));
  if (!score) {
    with_score ? call.reply.null_array() : call.reply.null();
    return {};
  }
  ASHLAR_TRY_ASSIGN(const uint64_t rank, set.rank(call.args[2], *score));
  if (with_score) call.reply.array(2);
  call.reply.integer(static_cast<int64_t>(kReverse ? set.size() - 1 - rank : rank));
  if (with_score) call.reply.real(*score);
  return {};
}

// Adapts `visit` to the members map. It must outlive the result.
Collection::VisitMember with_decoded_score(const SortedSet::Visit& visit) {
  return [&visit](std::string_view name, std::string_view value) -> Status {
    ASHLAR_TRY_ASSIGN(const double score, SortedSet::decode_score(value));
    return visit(name, score);
  };
}

Status zrandmember(Call& call) {
  if (call.args.size() == 2) return member_walks::pick_member(call, KeyType::kSortedSet);
  ASHLAR_TRY_ASSIGN(const int64_t count, member_walks::sample_count_argument(call.args[2]));
  const bool with_scores = call.args.size() > 3;
  if (call.args.size() > 4 || (with_scores && !is_word(call.args[3], "withscores"))) {
    return syntax_error();
  }
  if (with_scores && std::abs(count) > INT64_MAX / 2) {
    return command_error("ERR value is out of range");
  }
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  ScoredReply members(call, ScoredReply::shape_of(call, with_scores));
  ASHLAR_TRY(member_walks::visit_sample(call, set.collection(), count, true,
                                        with_decoded_score(members.visitor())));
  members.finish();
  return {};
}

// Returns the next cursor. A small set comes whole and in order, as from Redis.
Result<uint64_t> scan_scores(SortedSet& set, const ScanArguments& scan,
                             const SortedSet::Visit& visit) {
  if (!set.collection().is_inline()) {
    return set.collection().scan_members(scan.cursor, scan.count, with_decoded_score(visit));
  }
  ASHLAR_TRY(set.for_each(visit));
  return uint64_t{0};
}

Status zscan(Call& call) {
  // Redis checks the cursor first, and the options only if the key exists.
  ASHLAR_TRY(cursor_argument(call.args[2]).status());
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  std::string page;
  Reply elements(&page, call.reply.protocol(), call.reply.remaining());
  std::size_t members = 0;
  uint64_t next = 0;
  if (set.size() > 0) {
    ASHLAR_TRY_ASSIGN(const ScanArguments scan, scan_arguments(call.args.subspan(2), false));
    const SortedSet::Visit visit = [&](std::string_view name, double score) -> Status {
      ASHLAR_TRY_ASSIGN(const bool matches, scan.matches(name, call.allowance()));
      if (!matches) return {};
      ++members;
      elements.bulk(name);
      elements.bulk(format_double(score));
      if (!elements.overflowed()) return call.keep_going();
      return Status::too_large("the reply would be larger than its limit; use a smaller count");
    };
    ASHLAR_TRY_ASSIGN(next, scan_scores(set, scan, visit));
  }
  call.reply.array(2);
  call.reply.bulk(std::to_string(next));
  call.reply.array(2 * members);
  call.reply.raw(page);
  return {};
}

std::vector<CommandSpec> member_specs() {
  return {
      {"zadd", -4, kWrite, "@sortedset @fast", key_at(1, use::kUpdate), zadd,
       "Adds members, or changes their scores."},
      {"zincrby", 4, kWrite, "@sortedset @fast", key_at(1, use::kReadUpdate), zincrby,
       "Adds a number to a member's score."},
      {"zrem", -3, kWrite, "@sortedset @fast", key_at(1, use::kDelete), zrem,
       "Removes members by name."},
      {"zcard", 2, kRead, "@sortedset @fast", key_at(1, use::kInspect), zcard,
       "Counts the members."},
      {"zscore", 3, kRead, "@sortedset @fast", key_at(1, use::kRead), zscore,
       "Reads a member's score."},
      {"zmscore", -3, kRead, "@sortedset @fast", key_at(1, use::kRead), zmscore,
       "Reads the scores of several members."},
      {"zrank", -3, kRead, "@sortedset @fast", key_at(1, use::kRead), zrank<false>,
       "Counts the members before a member."},
      {"zrevrank", -3, kRead, "@sortedset @fast", key_at(1, use::kRead), zrank<true>,
       "Counts the members after a member."},
      {"zrandmember", -2, kRead | kNondeterministic, "@sortedset", key_at(1, use::kRead),
       zrandmember, "Picks members at random."},
      {"zscan", -3, kRead | kNondeterministic, "@sortedset", key_at(1, use::kRead), zscan,
       "Lists members and scores page by page."},
  };
}

}  // namespace

Status add_members(Call& call, Arguments arguments) {
  return add_with_options(call, arguments, {});
}

}  // namespace ashlar::redis::sorted_set_commands

namespace ashlar::redis {

void add_sorted_set_commands(CommandTable* table) {
  table->add("sorted-set", sorted_set_commands::member_specs());
  table->add("sorted-set", sorted_set_commands::range_specs());
  table->add("sorted-set", sorted_set_commands::pop_specs());
  table->add("sorted-set", sorted_set_commands::algebra_specs());
}

}  // namespace ashlar::redis
