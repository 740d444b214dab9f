// ASH.RANGE and ASH.PREFIX: strings in the order of their keys.
#include <algorithm>
#include <utility>

#include "base/key_prefix.h"
#include "base/limits.h"
#include "commands/data/query_commands.h"
#include "commands/data/query_page.h"
#include "commands/data/query_steps.h"
#include "txn/transaction_state.h"
#include "types/flush.h"

namespace ashlar::redis::query_commands {
namespace {

constexpr uint32_t kRangeClauses =
    kReverse | kLimit | kKeysOnly | kAfter | kHeads | kCountOnly | kStopped | kScan;
constexpr Syntax kRangeSyntax{kRangeClauses,
                              "ASH.RANGE from to [REV] [LIMIT count] [KEYSONLY] [AFTER token] "
                              "[COLLECTIONS [WITHIN count]] [COUNTONLY] [STOPPED] [SCAN number]"};
constexpr Syntax kPrefixSyntax{kRangeClauses,
                               "ASH.PREFIX prefix [REV] [LIMIT count] [KEYSONLY] [AFTER token] "
                               "[COLLECTIONS [WITHIN count]] [COUNTONLY] [STOPPED] [SCAN number]"};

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
  std::vector<StoredRange> ranges = shown_ranges_of(database, from, to);
  if (clauses.reverse) std::reverse(ranges.begin(), ranges.end());
  return ranges;
}

// Visits each collection's name and type.
Status scan_collections(const Call& call, const RangeQuery& range,
                        const std::vector<StoredRange>& parts, const VisitString& visit) {
  TransactionState& transaction = call.store.transaction();
  if (call.store.is_local() && !transaction.engine().has_collection_format() &&
      transaction.writes().empty())
    return {};
  const ExpiringReads::Indirect indirect(call.store.expiring_reads());
  uint64_t passed = 0;
  Object object;
  for (const StoredRange& part : parts) {
    CursorBounds bounds{
        .from = part.from, .to = part.to, .reverse = range.reverse, .keys_only = true};
    // Comparing the two cursors finds the heads without a point read for each string.
    const auto strings = call.store.new_cursor(bounds);
    bounds.heads = true;
    const auto all = call.store.new_cursor(bounds);
    for (; all->valid(); all->next()) {
      ASHLAR_TRY(strings->status());
      ASHLAR_TRY(call.allowance().spend());
      if (strings->valid() && strings->entry().key == all->entry().key) {
        if (++passed > range.collections_within) return command_error("ERR WITHIN is exceeded");
        strings->next();
        continue;
      }
      const std::optional<Key> key = key_of_stored(all->entry().key);
      if (!key) continue;
      ASHLAR_TRY(call.store.describe(*key, &object));
      ASHLAR_TRY_ASSIGN(const bool goes_on, visit(key->name, to_string(object.type)));
      if (!goes_on) return {};
    }
    ASHLAR_TRY(all->status());
  }
  return {};
}

// The longest prefix that all keys in [from, to) have. An empty `to` means no end.
std::optional<std::string> prefix_of_range(Arguments arguments) {
  if (arguments.size() < 3) return std::nullopt;
  const std::string_view from = arguments[1].substr(0, kMaximumKeyBytes);
  const std::string_view to = arguments[2];
  std::size_t length = common_prefix_bytes(from, to, from.size());
  if (length < from.size() && end_of_prefix(from.substr(0, length + 1)) == to) {
    length = from.find_first_not_of('\xff', length + 1);
  }
  return std::string(from.substr(0, length));
}

Status delete_range(Call& call) {
  ASHLAR_TRY(check_range(call.args[1], call.args[2]));
  ASHLAR_TRY(flush_names(call.store, call.database, call.args[1], call.args[2]));
  call.reply.ok();
  return {};
}

Status reply_range_count(Call& call, const RangeQuery& range) {
  uint64_t keys = 0;
  ASHLAR_TRY(scan_range(call, range, [&](std::string_view key, std::string_view) -> Result<bool> {
    if (range.has_limit()) note_row(call, ExpiringReads::kLimitedScan, key);
    ASHLAR_TRY(call.keep_going());
    return ++keys < range.query.limit;
  }));
  call.reply.integer(static_cast<int64_t>(keys));
  return {};
}

Status reply_range(Call& call) {
  ASHLAR_TRY_ASSIGN(const RangeQuery range, parse_range(call.args));
  const auto has_key = [&](std::string_view from, std::string_view to) -> Result<bool> {
    RangeQuery probe{{}, std::string(from), std::string(to)};
    probe.query.keys_only = true;
    bool is_found = false;
    ASHLAR_TRY(scan_range(call, probe, [&](std::string_view, std::string_view) -> Result<bool> {
      is_found = true;
      return false;
    }));
    return is_found;
  };
  // A shard leaves that to its coordinator.
  if (!call.command.in_cluster->coordinator || !call.store.is_local())
    ASHLAR_TRY(check_range_query(call.args, range, has_key));
  if (range.counts_only) return reply_range_count(call, range);
  if (range.scan != 0 && range.query.after.empty() && !call.store.expiring_reads().has_spare_room())
    return command_error("ERR the transaction has too many expiring rows for another 'SCAN'");
  Page page(call, range);
  std::string token;
  ASHLAR_TRY(
      scan_range(call, range, [&](std::string_view key, std::string_view value) -> Result<bool> {
        ASHLAR_TRY(page.add_entry(key, value, range.query.keys_only));
        if (page.is_full()) token = range_token(range, key);
        return token.empty();
      }));
  return page.finish(token);
}

}  // namespace

Result<RangeQuery> parse_range(Arguments arguments) {
  if (is_word(arguments[0], "ash.prefix")) {
    if (arguments.size() < 2) return usage_error(kPrefixSyntax, "the prefix is missing");
    ASHLAR_TRY_ASSIGN(Clauses clauses, parse_clauses(arguments.subspan(2), kPrefixSyntax));
    return RangeQuery{std::move(clauses), std::string(arguments[1]), end_of_prefix(arguments[1])};
  }
  if (arguments.size() < 3) return usage_error(kRangeSyntax, "a bound is missing");
  ASHLAR_TRY_ASSIGN(Clauses clauses, parse_clauses(arguments.subspan(3), kRangeSyntax));
  return RangeQuery{std::move(clauses), std::string(arguments[1]), std::string(arguments[2])};
}

Status check_range_query(Arguments arguments, const RangeQuery& range, const KeyProbe& probe) {
  if (!range.query.after.empty() || range.collections_within != 0) return {};
  if (is_word(arguments[0], "ash.prefix")) return check_pattern(range.from, probe);
  return range.reverse ? check_reverse_bounds(range.from, range.to, probe) : Status();
}

std::string range_token(const RangeQuery& range, std::string_view key) {
  return encode_token(token_kind(range), key);
}

Status scan_range(const Call& call, const RangeQuery& range, const VisitString& visit) {
  ASHLAR_TRY_ASSIGN(std::vector<StoredRange> parts,
                    remaining_ranges(call.database, range.from, range.to, range));
  if (range.collections_within != 0) return scan_collections(call, range, parts, visit);
  for (StoredRange& part : parts) {
    // Unlike Store::range(), this can leave large values unread.
    const EntryRange entries(
        call.store.new_cursor({.from = std::move(part.from),
                               .to = std::move(part.to),
                               .reverse = range.reverse,
                               .keys_only = range.query.keys_only || range.counts_only,
                               .scan = range.scan != 0 ? client_scan(range.scan) : 0}));
    for (const auto& [stored, value] : entries) {
      const std::optional<Key> key = key_of_stored(stored);
      if (!key) continue;
      ASHLAR_TRY_ASSIGN(const bool goes_on, visit(key->name, value));
      if (!goes_on) return {};
    }
    ASHLAR_TRY(entries.status());
  }
  return {};
}

// They are kSlow because a cursor passes any number of collections in one step. Their arity is
// checked by the handlers, whose errors state the usage.
std::vector<CommandSpec> range_specs() {
  return {
      {"ash.range", -1, kRead | kSlow | kQuery, "@ashlar",
       keys_with_prefix(prefix_of_range, use::kRead), reply_range,
       "Returns a page of the strings from one key up to another, in key order.",
       cluster_role(ClusterRole::kRange)},
      {"ash.prefix", -1, kRead | kSlow | kQuery, "@ashlar",
       keys_with_prefix(first_argument, use::kRead), reply_range,
       "Returns a page of the strings whose keys have a prefix, in key order.",
       cluster_role(ClusterRole::kRange)},
      // It can empty the database, so it has the categories of FLUSHDB.
      {"ash.delrange", 3, kWrite | kSlow | kQuery, "@keyspace @dangerous @ashlar",
       keys_with_prefix(prefix_of_range, use::kRemove), delete_range,
       "Deletes the keys of all types from one key up to another.",
       cluster_role(ClusterRole::kDeleteRange)},
  };
}

}  // namespace ashlar::redis::query_commands
