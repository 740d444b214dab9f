// ASH.RANGE and ASH.PREFIX: strings in the order of their keys.
#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "commands/data/query_commands.h"
#include "commands/data/query_page.h"
#include "txn/transaction_state.h"

namespace ashlar::redis::query_commands {
namespace {

constexpr uint32_t kRangeClauses = kReverse | kLimit | kKeysOnly | kAfter;
constexpr Syntax kRangeSyntax{kRangeClauses,
                              "ASH.RANGE from to [REV] [LIMIT count] [KEYSONLY] [AFTER token]"};
constexpr Syntax kPrefixSyntax{kRangeClauses,
                               "ASH.PREFIX prefix [REV] [LIMIT count] [KEYSONLY] [AFTER token]"};

char token_kind(const Clauses& clauses) {
  return clauses.reverse ? 'r' : 'k';
}

// The stored ranges that remain of [from, to) after the token, in the order of the scan.
Result<std::vector<StoredRange>> remaining_ranges(int database, std::string from, std::string to,
                                                  const Clauses& clauses) {
  if (!clauses.query.after.empty()) {
    ASHLAR_TRY_ASSIGN(std::string last, decode_token(token_kind(clauses), clauses.query.after));
    if (!clauses.reverse) {
      from = std::max(from, last + '\0');
    } else if (last.empty()) {
      return std::vector<StoredRange>();
    } else if (to.empty() || last < to) {
      to = std::move(last);
    }
  }
  std::vector<StoredRange> ranges = stored_ranges_of(database, from, to);
  if (clauses.reverse) std::reverse(ranges.begin(), ranges.end());
  return ranges;
}

// An empty `to` means no end.
Status reply_range(const Call& call, std::string_view from, std::string_view to,
                   const Clauses& clauses) {
  ASHLAR_TRY_ASSIGN(std::vector<StoredRange> ranges,
                    remaining_ranges(call.database, std::string(from), std::string(to), clauses));
  Page page(call, clauses);
  for (StoredRange& range : ranges) {
    // Unlike Store::range(), this can leave large values unread.
    const EntryRange entries(
        call.store.transaction().new_cursor({.from = std::move(range.from),
                                             .to = std::move(range.to),
                                             .reverse = clauses.reverse,
                                             .keys_only = clauses.query.keys_only}));
    for (const auto& [stored, value] : entries) {
      const std::optional<Key> key = key_of_stored(stored);
      if (!key) continue;
      ASHLAR_TRY(page.add_entry(key->name, value, clauses.query.keys_only));
      if (page.is_full()) return page.finish(encode_token(token_kind(clauses), key->name));
    }
    ASHLAR_TRY(entries.status());
  }
  return page.finish();
}

Status key_range(Call& call) {
  if (call.args.size() < 3) return usage_error(kRangeSyntax, "a bound is missing");
  ASHLAR_TRY_ASSIGN(const Clauses clauses, parse_clauses(call.args.subspan(3), kRangeSyntax));
  return reply_range(call, call.args[1], call.args[2], clauses);
}

Status key_prefix(Call& call) {
  if (call.args.size() < 2) return usage_error(kPrefixSyntax, "the prefix is missing");
  ASHLAR_TRY_ASSIGN(const Clauses clauses, parse_clauses(call.args.subspan(2), kPrefixSyntax));
  return reply_range(call, call.args[1], end_of_prefix(call.args[1]), clauses);
}

}  // namespace

// They are kSlow because a cursor passes any number of collections in one step. Their arity is
// checked by the handlers, whose errors state the usage.
std::vector<CommandSpec> range_specs() {
  return {
      {"ash.range", -1, kRead | kSlow, kNoKeys, key_range,
       "Returns a page of the strings from one key up to another, in key order."},
      {"ash.prefix", -1, kRead | kSlow, kNoKeys, key_prefix,
       "Returns a page of the strings whose keys have a prefix, in key order."},
  };
}

}  // namespace ashlar::redis::query_commands
