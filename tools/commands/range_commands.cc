// keys, range, prefix, count, delrange: many keys in order.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/key_prefix.h"
#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/hints.h"
#include "tools/commands/server_data.h"
#include "tools/commands/session.h"
#include "tools/io/interrupt.h"
#include "tools/io/units.h"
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

void note_server_keys_with(Session& session, std::string_view prefix) {
  note_server_keys(session, prefix, end_of_prefix(prefix));
}

// False when there was nothing to print.
Outcome print_entries(const Output& out, const EntryRange& entries) {
  bool any = false;
  for (const auto& [key, value] : entries) {
    if (interrupted()) return interrupted_error();
    out.entry(key, value);
    any = true;
  }
  ASHLAR_TRY(entries.status());
  return any;
}

Outcome keys(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const RangeOptions options, range_options(arguments));
  const auto found = session.db().keys(argument_or_empty(arguments, 0), options);
  bool any = false;
  for (const std::string_view key : found) {
    if (interrupted()) return interrupted_error();
    session.out().key(key);
    any = true;
  }
  ASHLAR_TRY(found.status());
  note_server_keys_with(session, argument_or_empty(arguments, 0));
  return any;
}

Outcome range(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const RangeOptions options, range_options(arguments));
  const std::string end = range_end(arguments);
  note_server_keys(session, arguments[0], end);
  return print_entries(session.out(), session.db().range(arguments[0], end, options));
}

Outcome prefix(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const RangeOptions options, range_options(arguments));
  note_server_keys_with(session, arguments[0]);
  const std::string end = end_of_prefix(arguments[0]);
  return print_entries(session.out(), session.db().range(arguments[0], end, options));
}

// Keys, or with a filter documents.
Result<uint64_t> count_of(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse_query("count", argument_or_empty(arguments, 0)));
  if (!query.has_filter && query.options.plan.empty()) {
    ASHLAR_TRY_ASSIGN(const uint64_t keys, session.db().count(query.prefix));
    note_server_keys_with(session, query.prefix);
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
