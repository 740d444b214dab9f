// find, distinct, countby, group, explain: questions to documents.
#include <fmt/format.h>

#include <chrono>
#include <filesystem>

#include "base/try.h"
#include "query/grouping.h"
#include "query/query_spec.h"
#include "tools/commands/command.h"
#include "tools/commands/destination.h"
#include "tools/commands/session.h"
#include "tools/format/units.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"
#include "tools/output/row_printer.h"
#include "tools/query/query_grammar.h"
#include "tools/query/query_watch.h"

namespace ashlar::tools {

namespace {

Result<QueryText> parse(std::string_view command, const Arguments& arguments) {
  return parse_query(command, arguments.size() == 0 ? std::string_view() : arguments[0]);
}

// The file that --output names; "-" is standard output.
std::string output_path(const Arguments& arguments) {
  if (!arguments.has("--output")) return "-";
  // The options of a query keep their quotes.
  const std::string_view typed = arguments.value("--output");
  const auto words = split_words(typed);
  return words.ok() && words->size() == 1 ? words->front() : std::string(typed);
}

Result<RowFormat> row_format(const Output& out, const Arguments& arguments) {
  const std::string path = output_path(arguments);
  // A query is split at blanks, so this may be the first word of a longer name.
  if (!arguments.has("--format") && path != "-" && !std::filesystem::path(path).has_extension()) {
    return Status::invalid_argument(fmt::format(
        "--output {} has no ending such as .csv or .jsonl; add one, or give --format. A name with "
        "blanks or brackets needs quotes inside the query: '--output \"my list.csv\"'",
        path));
  }
  if (arguments.has("--format") || path != "-") return destination_format(arguments, path);
  return out.is_terminal() && !out.json() ? RowFormat::kTable : RowFormat::kLines;
}

// Prints the rows of a query as they come. `begin` starts it. False when there were none.
class RowListing {
 public:
  RowListing(const Session& session, const Arguments& arguments, std::string_view command)
      : session_(session),
        arguments_(arguments),
        out_(session.out()),
        watch_(std::string(command)) {}

  std::function<bool(uint64_t)> progress() { return watch_.progress(); }

  template <typename Range, typename PrintRow>
  Outcome print(const Range& rows, RowFormat format, RowShape shape, PrintRow&& print_row) {
    std::unique_ptr<OutputFile> file;
    if (const std::string path = output_path(arguments_); path != "-" || arguments_.has("--gzip")) {
      // Asked before there is a file to remove.
      if (interrupted()) return interrupted_error();
      ASHLAR_TRY_ASSIGN(file, open_destination(session_, arguments_, path));
    }
    const Output to = file ? Output(*file) : out_;
    shape.guards_formulas = !arguments_.has("--no-guard");
    const auto printer = make_row_printer(to, format, std::move(shape));
    uint64_t count = 0;
    for (const auto& row : rows) {
      if (interrupted()) break;
      if (count++ == 0 && to.is_terminal()) watch_.quiet();
      ASHLAR_TRY(print_row(*printer, row));
    }
    watch_.quiet();
    ASHLAR_TRY(printer->finish());
    if (interrupted()) return interrupted_error();
    ASHLAR_TRY(rows.status());
    if (file) ASHLAR_TRY(file->finish());
    if (out_.is_terminal()) out_.note(summary(count));
    return count > 0;
  }

 private:
  using Clock = std::chrono::steady_clock;

  std::string summary(uint64_t count) const {
    const auto elapsed = Clock::now() - begin_;
    return fmt::format("{} in {}", human_count(count, "row", "rows"),
                       human_nanoseconds(static_cast<uint64_t>(
                           std::chrono::duration_cast<std::chrono::nanoseconds>(elapsed).count())));
  }

  const Session& session_;
  const Arguments& arguments_;
  const Output& out_;
  const Clock::time_point begin_ = Clock::now();
  QueryWatch watch_;
};

Outcome find(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse("find", arguments));
  ASHLAR_TRY_ASSIGN(const RowFormat format, row_format(session.out(), arguments));
  query.options.keys_only = arguments.has("--keys");
  RowShape shape{.has_value = !query.options.keys_only};
  for (const std::string& field : query.options.fields) {
    ASHLAR_TRY_ASSIGN(shape.columns.emplace_back(), field_column(field));
  }
  // Columns read their own fields. A projection would move the elements that they select by
  // position.
  if (format != RowFormat::kLines && shape.has_value && query.options.without.empty()) {
    for (const std::string& field : std::exchange(query.options.fields, FieldList::all())) {
      ASHLAR_TRY(parse_field(field).status());
    }
  }
  RowListing listing(session, arguments, "find");
  query.options.progress = listing.progress();
  const DocumentRange found = session.db().find(query.prefix, query.filter, query.options);
  ASHLAR_TRY(found.status());
  const Outcome outcome = listing.print(
      found, format, std::move(shape),
      [](RowPrinter& printer, const Entry& entry) { return printer.row(entry.key, entry.value); });
  if (outcome.ok() && *outcome && arguments.has("--token")) {
    session.out().note("after " + found.resume_token());
  }
  return outcome;
}

Outcome print_values(Session& session, const Arguments& arguments, RowListing& listing,
                     const JsonRange& values, RowShape shape) {
  ASHLAR_TRY_ASSIGN(const RowFormat format, row_format(session.out(), arguments));
  ASHLAR_TRY(values.status());
  return listing.print(
      values, format, std::move(shape),
      [](RowPrinter& printer, std::string_view json) { return printer.row({}, json); });
}

Outcome distinct(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse("distinct", arguments));
  RowShape shape{.has_key = false};
  shape.columns.push_back({.title = query.field, .is_whole = true});
  RowListing listing(session, arguments, "distinct");
  query.options.progress = listing.progress();
  return print_values(session, arguments, listing,
                      session.db().distinct(query.prefix, query.field, query.filter, query.options),
                      std::move(shape));
}

Outcome count_by(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse("countby", arguments));
  const Grouping grouping = counts_of_values(query.field);
  RowShape shape{.has_key = false};
  shape.columns = {member_column(grouping.by.front()), member_column("count")};
  shape.columns.front().title = query.field;
  RowListing listing(session, arguments, "countby");
  query.options.progress = listing.progress();
  return print_values(session, arguments, listing,
                      session.db().group(query.prefix, grouping, query.filter, query.options),
                      std::move(shape));
}

Outcome group(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse("group", arguments));
  RowShape shape{.has_key = false};
  for (const std::string& field : query.grouping.by) shape.columns.push_back(member_column(field));
  for (const Aggregate& value : query.grouping.values) {
    shape.columns.push_back(member_column(value.name));
  }
  RowListing listing(session, arguments, "group");
  query.options.progress = listing.progress();
  return print_values(session, arguments, listing,
                      session.db().group(query.prefix, query.grouping, query.filter, query.options),
                      std::move(shape));
}

Outcome explain(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(QueryText query, parse("explain", arguments));
  QueryWatch watch("explain");
  query.options.progress = watch.progress();
  const auto explained =
      session.backend().explain(query.prefix, query.filter, query.options, session.out().json());
  watch.quiet();
  if (interrupted()) return interrupted_error();
  ASHLAR_TRY(explained.status());
  if (session.out().json()) {
    session.out().line(explained->json);
  } else {
    session.out().bytes(explained->text);
  }
  return true;
}

const CommandOption kFormatOption = {
    "--format", "HOW", "jsonl (default in a pipe), table (on a terminal), csv or tsv"};
const CommandOption kOutputOption = {"--output", "FILE",
                                     "write to FILE, whose ending chooses the format"};

}  // namespace

std::vector<Command> query_commands() {
  constexpr std::string_view kGroup = "Queries";
  return {
      {.name = "find",
       .group = kGroup,
       .synopsis = "[PREFIX] [where FILTER] [CLAUSE...]",
       .summary = "List the documents that match.",
       .details =
           "  find user: where age > 30 and city in (\"Paris\", \"Rome\")\n"
           "    order by age desc, name limit 10 skip 20 select name, address.city\n"
           "CLAUSE: select FIELD, …  without FIELD, …  order by FIELD [asc|desc], …  limit N\n"
           "skip N  after TOKEN  plan scan|index NAME|intersect NAME NAME …|union  collation "
           "LOCALE\n"
           "PREFIX is that of the keys; FILTER may be JSON, too: {\"age\": {\"$gt\": 30}}.\n"
           "On a command line put the filter in quotes: ashlar DB find user: 'where age > 30'.",
       .takes_text = true,
       .maximum_words = 1,
       .options = {kFormatOption,
                   {"--keys", "", "only the keys"},
                   {"--token", "", "say at the end how to go on: after TOKEN"},
                   kOutputOption,
                   kGzipOption,
                   kNoGuardOption},
       .completes_keys = true,
       .run = find},
      {.name = "distinct",
       .group = kGroup,
       .synopsis = "PREFIX FIELD [where FILTER] [CLAUSE...]",
       .summary = "List the different values of a field, in their order.",
       .details = "  distinct user: address.city where age > 30\n"
                  "Elements of arrays count each on their own.\n"
                  "CLAUSE: order by FIELD desc  limit N  skip N  plan …",
       .takes_text = true,
       .minimum_words = 1,
       .maximum_words = 1,
       .options = {kFormatOption, kOutputOption, kGzipOption, kNoGuardOption},
       .completes_keys = true,
       .run = distinct},
      {.name = "countby",
       .group = kGroup,
       .synopsis = "PREFIX FIELD [where FILTER] [CLAUSE...]",
       .summary = "Count the documents for each value of a field.",
       .details = "  countby article: tags where published exists\n"
                  "Each element of an array counts as a value.\n"
                  "CLAUSE: order by count|FIELD [asc|desc], …  limit N  skip N  plan …",
       .takes_text = true,
       .minimum_words = 1,
       .maximum_words = 1,
       .options = {kFormatOption, kOutputOption, kGzipOption, kNoGuardOption},
       .completes_keys = true,
       .run = count_by},
      {.name = "group",
       .group = kGroup,
       .synopsis = "[PREFIX] [by FIELD, …] [compute VALUE, …] [where FILTER] [CLAUSE...]",
       .summary = "Compute numbers for groups of documents.",
       .details = "  group user: by city compute count, avg age as mean, max age where age > 18\n"
                  "VALUE: count  sum FIELD  avg FIELD  min FIELD  max FIELD, each with [as NAME];\n"
                  "count unless given. Without by: one group of all.\n"
                  "CLAUSE: order by NAME [asc|desc], …  limit N  skip N  plan …",
       .takes_text = true,
       .maximum_words = 1,
       .options = {kFormatOption, kOutputOption, kGzipOption, kNoGuardOption},
       .completes_keys = true,
       .run = group},
      {.name = "explain",
       .group = kGroup,
       .synopsis = "[find] [PREFIX] [where FILTER] [CLAUSE...]",
       .summary = "Run a find and tell how it was done: plan, rows and time of each step.",
       .details = "It also counts the documents that have each field of the query, by type.",
       .takes_text = true,
       .maximum_words = 1,
       .completes_keys = true,
       .run = explain},
  };
}

}  // namespace ashlar::tools
