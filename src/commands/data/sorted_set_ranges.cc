// The sorted-set commands that list, store, count or remove a range of members.
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>

#include "commands/data/sorted_set_commands.h"

namespace ashlar::redis::sorted_set_commands {
namespace {

enum class By : unsigned char { kRank, kScore, kName };

// More lenient than a score, as in Redis: it may be empty, out of range, or begin with spaces.
Result<ScoreBound> parse_score_bound(std::string_view text) {
  const bool is_exclusive = text.starts_with('(');
  const std::string number(text.substr(is_exclusive ? 1 : 0));
  char* end = nullptr;
  const double score = std::strtod(number.c_str(), &end);
  if (*end != '\0' || std::isnan(score)) return command_error("ERR min or max is not a float");
  return ScoreBound{score, is_exclusive};
}

Result<NameBound> parse_name_bound(std::string_view text) {
  if (text == "-") return NameBound{NameBound::kLowest};
  if (text == "+") return NameBound{NameBound::kHighest};
  if (text.starts_with('[')) return NameBound{NameBound::kInclusive, text.substr(1)};
  if (text.starts_with('(')) return NameBound{NameBound::kExclusive, text.substr(1)};
  return command_error("ERR min or max not valid string range item");
}

Result<MemberSelection> parse_selection(By by, std::string_view min, std::string_view max) {
  if (by == By::kScore) {
    ASHLAR_TRY_ASSIGN(const ScoreBound low, parse_score_bound(min));
    ASHLAR_TRY_ASSIGN(const ScoreBound high, parse_score_bound(max));
    return MemberSelection{ScoreRange{low, high}};
  }
  if (by == By::kName) {
    ASHLAR_TRY_ASSIGN(const NameBound low, parse_name_bound(min));
    ASHLAR_TRY_ASSIGN(const NameBound high, parse_name_bound(max));
    return MemberSelection{NameRange{low, high}};
  }
  ASHLAR_TRY_ASSIGN(const int64_t start, integer_argument(min));
  ASHLAR_TRY_ASSIGN(const int64_t stop, integer_argument(max));
  return MemberSelection{RankRange{start, stop}};
}

// The older commands fix by their names what ZRANGE takes as options.
struct RangeOptions {
  std::optional<By> by{};
  std::optional<bool> reverse{};
  bool stores = false;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;
};

Status parse_range_options(Arguments rest, RangeOptions* options) {
  for (std::size_t at = 0; at < rest.size(); ++at) {
    if (!options->stores && is_word(rest[at], "withscores")) {
      options->with_scores = true;
    } else if (is_word(rest[at], "limit") && at + 2 < rest.size()) {
      ASHLAR_TRY_ASSIGN(options->offset, integer_argument(rest[++at]));
      ASHLAR_TRY_ASSIGN(options->limit, integer_argument(rest[++at]));
    } else if (!options->reverse.has_value() && is_word(rest[at], "rev")) {
      options->reverse = true;
    } else if (!options->by && is_word(rest[at], "byscore")) {
      options->by = By::kScore;
    } else if (!options->by && is_word(rest[at], "bylex")) {
      options->by = By::kName;
    } else {
      return syntax_error();
    }
  }
  return {};
}

// `arguments` are the two bounds and the options.
Result<MemberSelection> parse_range(Arguments arguments, RangeOptions* options) {
  ASHLAR_TRY(parse_range_options(arguments.subspan(2), options));
  const By by = options->by.value_or(By::kRank);
  const bool reverse = options->reverse.value_or(false);
  if (by == By::kRank && options->limit != -1) {
    return command_error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (by == By::kName && options->with_scores) {
    return command_error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  const std::size_t min_at = reverse && by != By::kRank ? 1 : 0;
  ASHLAR_TRY_ASSIGN(MemberSelection selection,
                    parse_selection(by, arguments[min_at], arguments[1 - min_at]));
  selection.reverse = reverse;
  // A negative offset skips every member, and a negative limit is none.
  selection.offset = static_cast<uint64_t>(options->offset);
  selection.limit = static_cast<uint64_t>(options->limit);
  return selection;
}

Status list_range(Call& call, RangeOptions options) {
  ASHLAR_TRY_ASSIGN(const MemberSelection selection, parse_range(call.args.subspan(2), &options));
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  ScoredReply members(call, ScoredReply::shape_of(call, options.with_scores));
  ASHLAR_TRY(set.for_each(selection, members.visitor()));
  members.finish();
  return {};
}

Status zrange(Call& call) {
  return list_range(call, {});
}

template <By kBy, bool kReverse>
Status zrange_by(Call& call) {
  return list_range(call, {kBy, kReverse});
}

Status zrangestore(Call& call) {
  RangeOptions options{.stores = true};
  ASHLAR_TRY_ASSIGN(const MemberSelection selection, parse_range(call.args.subspan(3), &options));
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(2)));
  return store_members(call, call.key(1), call.command.name,
                       [&](const SortedSet::Visit& add) { return set.for_each(selection, add); });
}

template <By kBy>
Status zcount(Call& call) {
  ASHLAR_TRY_ASSIGN(const auto selection, parse_selection(kBy, call.args[2], call.args[3]));
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(const uint64_t count, set.count(selection));
  call.reply.integer(static_cast<int64_t>(count));
  return {};
}

template <By kBy>
Status zremrange(Call& call) {
  ASHLAR_TRY_ASSIGN(const auto selection, parse_selection(kBy, call.args[2], call.args[3]));
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(const uint64_t removed, set.remove(selection));
  call.reply.integer(static_cast<int64_t>(removed));
  if (removed == 0) return {};
  notify_removal(call, kSortedSetEvent, call.command.name, call.key(1), set.size());
  return set.save();
}

}  // namespace

std::vector<CommandSpec> range_specs() {
  return {
      {"zrange", -4, kRead, "@sortedset", key_at(1, use::kRead), zrange,
       "Lists a range of ranks, scores or names."},
      {"zrangestore", -5, kWrite, "@sortedset", key_at(1, use::kOverwrite) + key_at(2, use::kRead),
       zrangestore, "Stores a range as another sorted set."},
      {"zrevrange", -4, kRead, "@sortedset", key_at(1, use::kRead), zrange_by<By::kRank, true>,
       "Lists a range of ranks, descending."},
      {"zrangebyscore", -4, kRead, "@sortedset", key_at(1, use::kRead),
       zrange_by<By::kScore, false>, "Lists a range of scores."},
      {"zrevrangebyscore", -4, kRead, "@sortedset", key_at(1, use::kRead),
       zrange_by<By::kScore, true>, "Lists a range of scores, descending."},
      {"zrangebylex", -4, kRead, "@sortedset", key_at(1, use::kRead), zrange_by<By::kName, false>,
       "Lists a range of names."},
      {"zrevrangebylex", -4, kRead, "@sortedset", key_at(1, use::kRead), zrange_by<By::kName, true>,
       "Lists a range of names, descending."},
      {"zcount", 4, kRead, "@sortedset @fast", key_at(1, use::kRead), zcount<By::kScore>,
       "Counts a range of scores."},
      {"zlexcount", 4, kRead, "@sortedset @fast", key_at(1, use::kRead), zcount<By::kName>,
       "Counts a range of names."},
      {"zremrangebyrank", 4, kWrite, "@sortedset", key_at(1, use::kDelete), zremrange<By::kRank>,
       "Removes a range of ranks."},
      {"zremrangebyscore", 4, kWrite, "@sortedset", key_at(1, use::kDelete), zremrange<By::kScore>,
       "Removes a range of scores."},
      {"zremrangebylex", 4, kWrite, "@sortedset", key_at(1, use::kDelete), zremrange<By::kName>,
       "Removes a range of names."},
  };
}

}  // namespace ashlar::redis::sorted_set_commands
