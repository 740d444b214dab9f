// The sorted-set commands that remove and return the lowest or highest members.
#include <algorithm>
#include <optional>

#include "commands/data/sorted_set_commands.h"

namespace ashlar::redis::sorted_set_commands {
namespace {

struct Pop {
  Arguments keys{};
  bool from_max = false;
  int64_t count = 1;
};

// `size` is that of the set before the pop.
void notify_pop(const Call& call, Key key, const Pop& pop, uint64_t size) {
  const uint64_t popped = std::min(size, static_cast<uint64_t>(pop.count));
  if (popped == 0) return;
  notify_removal(call, kSortedSetEvent, pop.from_max ? "zpopmax" : "zpopmin", key, size - popped);
}

Status pop_members(SortedSet& set, const Pop& pop, const SortedSet::Visit& visit) {
  if (set.size() == 0 || pop.count == 0) return {};
  uint64_t popped = 0;
  const auto count_and_visit = [&](std::string_view name, double score) {
    ++popped;
    return visit(name, score);
  };
  ASHLAR_TRY_ASSIGN(const uint64_t removed,
                    set.remove({RankRange{0, pop.count - 1}, pop.from_max}, count_and_visit));
  if (popped == 0 || popped != removed) {
    return Status::corruption("a sorted set is damaged: its items do not match its size");
  }
  return set.save();
}

Status pop_as_array(Call& call, SortedSet& set, const Pop& pop, ScoredReply::Shape shape) {
  ScoredReply members(call, shape);
  ASHLAR_TRY(pop_members(set, pop, members.visitor()));
  members.finish();
  return {};
}

// Pops from the first of the keys that exists, and replies. False if there is none. `lists` selects
// the reply [key, [[name, score], …]] instead of [key, name, score].
Result<bool> pop_from_first(Call& call, const Pop& pop, bool lists) {
  for (const std::string_view key : pop.keys) {
    if (call.skips(key)) continue;
    ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, {call.database, key}));
    if (set.size() == 0) continue;
    notify_pop(call, {call.database, key}, pop, set.size());
    call.reply.array(lists ? 2 : 3);
    call.reply.bulk(key);
    const auto write_member = [&](std::string_view name, double score) {
      call.reply.bulk(name);
      call.reply.real(score);
      return Status();
    };
    ASHLAR_TRY(lists ? pop_as_array(call, set, pop, ScoredReply::kNested)
                     : pop_members(set, pop, write_member));
    return true;
  }
  return false;
}

Status pop_or_wait(Call& call, const Pop& pop, bool lists, std::string_view timeout) {
  ASHLAR_TRY_ASSIGN(const uint64_t timeout_ms, timeout_in_seconds(timeout));
  ASHLAR_TRY_ASSIGN(const bool popped, pop_from_first(call, pop, lists));
  return popped ? Status() : call.wait_for(pop.keys, KeyType::kSortedSet, timeout_ms);
}

template <bool kFromMax>
Status zpop(Call& call) {
  if (call.args.size() > 3) return syntax_error();
  const bool has_count = call.args.size() == 3;
  Pop pop{.from_max = kFromMax};
  if (has_count) {
    ASHLAR_TRY_ASSIGN(pop.count, count_argument(call.args[2]));
  }
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  notify_pop(call, call.key(1), pop, set.size());
  return pop_as_array(call, set, pop,
                      has_count ? ScoredReply::shape_of(call, true) : ScoredReply::kFlat);
}

template <bool kFromMax>
Status bzpop(Call& call) {
  const Pop pop{call.args.subspan(1, call.args.size() - 2), kFromMax};
  return pop_or_wait(call, pop, false, call.args.back());
}

// numkeys key… MIN|MAX [COUNT count]
Result<Pop> parse_multiple_pop(Arguments arguments) {
  ASHLAR_TRY_ASSIGN(
      const int64_t numkeys,
      integer_argument(arguments[0], 1, INT64_MAX, "ERR numkeys should be greater than 0"));
  const auto key_count = static_cast<std::size_t>(numkeys);
  if (key_count + 2 > arguments.size()) return syntax_error();
  const Arguments rest = arguments.subspan(1 + key_count);
  Pop pop{arguments.subspan(1, key_count), is_word(rest[0], "max")};
  if (!pop.from_max && !is_word(rest[0], "min")) return syntax_error();
  if (rest.size() == 1) return pop;
  if (rest.size() == 2 || !is_word(rest[1], "count")) return syntax_error();
  ASHLAR_TRY_ASSIGN(pop.count,
                    integer_argument(rest[2], 1, INT64_MAX, "ERR count should be greater than 0"));
  if (rest.size() > 3) return syntax_error();
  return pop;
}

Status zmpop(Call& call) {
  ASHLAR_TRY_ASSIGN(const Pop pop, parse_multiple_pop(call.args.subspan(1)));
  ASHLAR_TRY_ASSIGN(const bool popped, pop_from_first(call, pop, true));
  if (!popped) call.reply.null_array();
  return {};
}

Status bzmpop(Call& call) {
  ASHLAR_TRY_ASSIGN(const Pop pop, parse_multiple_pop(call.args.subspan(2)));
  return pop_or_wait(call, pop, true, call.args[1]);
}

}  // namespace

std::vector<CommandSpec> pop_specs() {
  return {
      {"zpopmin", -2, kWrite, "@sortedset @fast", key_at(1, use::kReadDelete), zpop<false>,
       "Takes out the lowest members."},
      {"zpopmax", -2, kWrite, "@sortedset @fast", key_at(1, use::kReadDelete), zpop<true>,
       "Takes out the highest members."},
      {"zmpop", -4, kWrite, "@sortedset", keys_counted_at(1, use::kReadDelete), zmpop,
       "Takes members from the first set that has any."},
      {"bzpopmin", -3, kWrite | kBlocking, "@sortedset @fast", key_range(1, -2, use::kReadDelete),
       bzpop<false>, "Takes out the lowest member, or waits for one."},
      {"bzpopmax", -3, kWrite | kBlocking, "@sortedset @fast", key_range(1, -2, use::kReadDelete),
       bzpop<true>, "Takes out the highest member, or waits for one."},
      {"bzmpop", -5, kWrite | kBlocking, "@sortedset", keys_counted_at(2, use::kReadDelete), bzmpop,
       "Takes members from the first set that has any, or waits for some."},
  };
}

}  // namespace ashlar::redis::sorted_set_commands
