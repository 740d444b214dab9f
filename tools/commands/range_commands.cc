// keys, range, prefix, prefixes, count, delrange: many keys in order.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <deque>

#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/hints.h"
#include "tools/commands/server_data.h"
#include "tools/commands/session.h"
#include "tools/format/json_lines.h"
#include "tools/format/units.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"
#include "tools/query/query_grammar.h"
#include "tools/query/query_watch.h"

namespace ashlar::tools {

namespace {

Result<RangeOptions> range_options(const Arguments& arguments) {
  RangeOptions options;
  options.reverse = arguments.has("--reverse");
  ASHLAR_TRY_ASSIGN(options.limit, arguments.count("--limit", UINT64_MAX));
  return options;
}

std::string_view argument_or_empty(const Arguments& arguments, std::size_t index) {
  return index < arguments.size() ? std::string_view(arguments[index]) : std::string_view();
}

// The exclusive bound for the argument TO. The next key after any key is that key with a zero byte.
std::string range_end(const Arguments& arguments) {
  std::string end(argument_or_empty(arguments, 1));
  if (!end.empty() && arguments.has("--inclusive")) end += '\0';
  return end;
}

// The part of [from, to) that a listing with a limit covers.
Result<StoredRange> covered_range(Database& db, StoredRange range, const RangeOptions& options) {
  if (options.limit == UINT64_MAX) return range;
  uint64_t count = 0;
  const EntryRange entries = db.range(range.from, range.to, options);
  for (const Entry& entry : entries) {
    if (++count == options.limit) (options.reverse ? range.from : range.to) = entry.key;
  }
  ASHLAR_TRY(entries.status());
  return range;
}

// False when there was nothing to print.
Outcome print_entries(Session& session, const EntryRange& entries, StoredRange range,
                      const RangeOptions& options) {
  uint64_t count = 0;
  for (const auto& [key, value] : entries) {
    if (interrupted()) return interrupted_error();
    session.out().entry(key, value);
    if (++count == options.limit) (options.reverse ? range.from : range.to) = key;
  }
  ASHLAR_TRY(entries.status());
  if (options.limit > 0) ASHLAR_TRY(require_only_entries(session, range.from, range.to));
  return count > 0;
}

Outcome keys(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const RangeOptions options, range_options(arguments));
  const std::string prefix(argument_or_empty(arguments, 0));
  const auto entries = session.db().keys(prefix, options);
  ASHLAR_TRY(entries.status());
  ASHLAR_TRY_ASSIGN(const StoredRange range,
                    covered_range(session.db(), {prefix, end_of_prefix(prefix)}, options));
  std::deque<std::string> others;  // in the listing's order, and no more than it can show
  ASHLAR_TRY(
      session.backend().for_each_skipped_name(range.from, range.to, [&](std::string_view name) {
        others.emplace(options.reverse ? others.begin() : others.end(), name);
        if (others.size() > options.limit) others.pop_back();
        return !interrupted() && (options.reverse || others.size() < options.limit);
      }));
  uint64_t count = 0;
  for (auto entry = entries.begin(); count < options.limit; ++count) {
    if (interrupted()) return interrupted_error();
    if (entry != entries.end() &&
        (others.empty() || (*entry < others.front()) != options.reverse)) {
      session.out().key(*entry);
      ++entry;
    } else if (others.empty() || !entries.status().ok()) {
      break;
    } else {
      session.out().key(others.front());
      others.pop_front();
    }
  }
  ASHLAR_TRY(entries.status());
  note_other_databases(session, range.from, range.to);
  return count > 0;
}

Outcome range(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const RangeOptions options, range_options(arguments));
  const StoredRange bounds{arguments[0], range_end(arguments)};
  return print_entries(session, session.db().range(bounds.from, bounds.to, options), bounds,
                       options);
}

Outcome prefix(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const RangeOptions options, range_options(arguments));
  return print_entries(session, session.db().prefix(arguments[0], options),
                       {arguments[0], end_of_prefix(arguments[0])}, options);
}

// The limits of the console's tree, in src/web/key_tree.cc.
constexpr std::size_t kMaximumBranches = 100;
constexpr std::size_t kMaximumSegmentBytes = 256;

using Branches = std::vector<std::pair<std::string, uint64_t>>;  // prefixes and their key counts

// One level of that tree, without single keys. It seeks from each branch to the next. A name ends
// at `separator` or, `by_byte`, where the keys with the same byte after `prefix` differ.
Result<Branches> read_level(Database& db, const std::string& prefix, char separator, bool by_byte) {
  Branches level;
  const std::size_t longest = prefix.size() + kMaximumSegmentBytes;
  ASHLAR_TRY_ASSIGN(uint64_t children, db.count_range(prefix, prefix + '\0'));
  for (std::string from = prefix + '\0'; from.size() > prefix.size() && from.starts_with(prefix);) {
    if (interrupted()) return interrupted_error();
    const EntryRange first = db.range(from, end_of_prefix(prefix), {.limit = 1});
    std::string name;
    for (const Entry& entry : first) name = entry.key.substr(0, longest);
    ASHLAR_TRY(first.status());
    if (name.empty()) break;
    if (++children > kMaximumBranches && !by_byte) return read_level(db, prefix, separator, true);
    name.resize(std::min(name.find(separator, prefix.size()), name.size() - 1) + 1);
    if (by_byte) {
      const auto last = db.keys(name.substr(0, prefix.size() + 1), {.reverse = true, .limit = 1});
      for (const std::string_view key : last) name.resize(common_prefix_bytes(name, key, longest));
      ASHLAR_TRY(last.status());
    }
    const bool is_key = !by_byte && name.back() != separator && name.size() < longest;
    ASHLAR_TRY_ASSIGN(const uint64_t count, is_key ? Result<uint64_t>(1) : db.count(name));
    if (count > 1 || name.back() == separator) level.emplace_back(name, count);
    from = is_key ? name + '\0' : end_of_prefix(name);
  }
  // What all keys share up to the middle of a part would be a level with nothing to choose.
  if (children != 1 || level.empty() || level[0].first.back() == separator) return level;
  return level[0].second > kMaximumBranches ? read_level(db, level[0].first, separator, false)
                                            : level;
}

Outcome prefixes(Session& session, const Arguments& arguments) {
  const std::string start(argument_or_empty(arguments, 0));
  const auto separator = arguments.has("--separator") ? arguments.value("--separator") : ":";
  if (separator.size() != 1) return Status::invalid_argument("--separator must be one byte");
  ASHLAR_TRY_ASSIGN(const Branches branches, read_level(session.db(), start, separator[0], false));
  for (const auto& [name, count] : branches) {
    // The member "key" or "key_base64" becomes "prefix" or "prefix_base64".
    std::string json = format_json_key(name).replace(2, 3, "prefix");
    json.insert(json.size() - 1, fmt::format(", \"count\": {}", count));
    session.out().result(fmt::format("{}\t{}", encode_argument(name), count), json);
  }
  if (branches.empty()) session.hint("there are no further prefixes; 'keys' lists single keys");
  ASHLAR_TRY(require_only_entries(session, start, end_of_prefix(start)));
  return !branches.empty();
}

// Keys, or with a filter documents.
Result<uint64_t> count_of(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse_query("count", argument_or_empty(arguments, 0)));
  if (!query.has_filter && query.options.plan.empty()) {
    ASHLAR_TRY_ASSIGN(uint64_t keys, session.db().count(query.prefix));
    const std::string end = end_of_prefix(query.prefix);
    ASHLAR_TRY(session.backend().for_each_skipped_name(query.prefix, end, [&](std::string_view) {
      ++keys;
      return !interrupted();
    }));
    if (interrupted()) return interrupted_error();
    note_other_databases(session, query.prefix, end);
    return std::min(keys - std::min(keys, query.options.skip), query.options.limit);
  }
  QueryWatch watch("count");
  query.options.progress = watch.progress();
  return session.db().count_where(query.prefix, query.filter, query.options);
}

Outcome count_keys(Session& session, const Arguments& arguments) {
  const auto counted = count_of(session, arguments);
  if (!counted.ok() && interrupted()) return interrupted_error();
  ASHLAR_TRY_ASSIGN(const uint64_t found, counted);
  if (found == 0) hint_why_nothing(session, "count", arguments);
  session.out().result(std::to_string(found), fmt::format("{{\"count\": {}}}", found));
  return true;
}

Outcome delrange(Session& session, const Arguments& arguments) {
  ASHLAR_TRY(session.db().del_range(arguments[0], range_end(arguments)));
  if (session.out().json()) session.out().line("{\"ok\": true}");
  return true;
}

const std::vector<CommandOption> kListingOptions = {
    {"--reverse", "", "from the last key to the first"},
    {"--limit", "N", "at most N of them"},
};
const CommandOption kInclusiveOption = {"--inclusive", "", "include the key TO"};

}  // namespace

std::vector<Command> range_commands() {
  constexpr std::string_view kGroup = "Many keys";
  return {
      {.name = "keys",
       .group = kGroup,
       .synopsis = "[PREFIX]",
       .summary = "List the keys that begin with PREFIX, or all.",
       .maximum_words = 1,
       .options = kListingOptions,
       .completes_keys = true,
       .run = keys},
      {.name = "range",
       .group = kGroup,
       .synopsis = "FROM [TO]",
       .summary = "List the entries with FROM <= key < TO.",
       .details = "Without TO, or with \"\", up to the last key. Each line is key, tab, value.",
       .minimum_words = 1,
       .maximum_words = 2,
       .options = {kListingOptions[0], kListingOptions[1], kInclusiveOption},
       .completes_keys = true,
       .run = range},
      {.name = "prefix",
       .group = kGroup,
       .synopsis = "PREFIX",
       .summary = "List the entries whose key begins with PREFIX.",
       .minimum_words = 1,
       .maximum_words = 1,
       .options = kListingOptions,
       .completes_keys = true,
       .run = prefix},
      {.name = "prefixes",
       .group = kGroup,
       .synopsis = "[PREFIX]",
       .summary = "List the key prefixes one level below PREFIX, and count their keys.",
       .details = "Over 100 children are grouped by their next byte. Single keys are left out.",
       .maximum_words = 1,
       .options = {{"--separator", "BYTE", "what ends a level (:)"}},
       .completes_keys = true,
       .run = prefixes},
      {.name = "count",
       .group = kGroup,
       .synopsis = "[PREFIX] [where FILTER] [CLAUSE...]",
       .summary = "Count the keys that begin with PREFIX, or all; or the documents that match.",
       .details = "  count user: where age > 30\nCLAUSE: limit N  skip N  plan …",
       .takes_text = true,
       .maximum_words = 1,
       .completes_keys = true,
       .run = count_keys},
      {.name = "serverkeys",
       .group = kGroup,
       .synopsis = "[PREFIX]",
       .summary = "List the keys that only ashlar-server reads.",
       .details =
           "These are collections, the keys of databases 1 to 15, and the empty key. Each line\n"
           "is database, type, size and key, with tabs between them.",
       .maximum_words = 1,
       .options = {{"--limit", "N", "at most N of them"}},
       .run = list_server_keys},
      {.name = "delrange",
       .group = kGroup,
       .synopsis = "FROM TO",
       .summary = "Delete every key with FROM <= key < TO, in one step.",
       .details = "An empty TO, \"\", means up to the last key.",
       .minimum_words = 2,
       .maximum_words = 2,
       .options = {kInclusiveOption},
       .access = Access::kWrite,
       .completes_keys = true,
       .run = delrange},
  };
}

}  // namespace ashlar::tools
