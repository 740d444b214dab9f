// import and export: files in and out.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <utility>

#include "base/job_keys.h"
#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/destination.h"
#include "tools/commands/import_options.h"
#include "tools/commands/index_transfer.h"
#include "tools/commands/live_import.h"
#include "tools/commands/server_data.h"
#include "tools/commands/session.h"
#include "tools/format/json_lines.h"
#include "tools/format/units.h"
#include "tools/import/aof_files.h"
#include "tools/import/checked_source.h"
#include "tools/import/document_keys.h"
#include "tools/import/importer.h"
#include "tools/import/index_lines.h"
#include "tools/import/open_source.h"
#include "tools/input/input_file.h"
#include "tools/input/interrupt.h"
#include "tools/output/csv_writer.h"
#include "tools/output/output_file.h"
#include "tools/output/progress_bar.h"

namespace ashlar::tools {

namespace {

using std::chrono::milliseconds;

std::string rate_of(uint64_t entries, milliseconds elapsed) {
  const auto ms = static_cast<uint64_t>(std::max<int64_t>(1, elapsed.count()));
  return human_count(entries * 1000 / ms);
}

void report_replacements(const Output& out, const ImportReport& report) {
  if (report.replaced > 0) {
    std::string text = fmt::format("note: {} with the same key",
                                   human_count(report.replaced, "line replaced an earlier one",
                                               "lines replaced earlier ones"));
    if (report.replacing_line != 0) {
      text += fmt::format(", such as line {} with the key {}", report.replacing_line,
                          quoted_excerpt(report.replaced_key));
    }
    out.note(text);
  }
  if (report.overwritten > 0) {
    out.note(
        fmt::format("note: {} that the database had before {} overwritten; --prefix TEXT keeps "
                    "the keys of different files apart",
                    human_count(report.overwritten, "entry", "entries"),
                    report.overwritten == 1 ? "was" : "were"));
  }
}

void report_import(const Output& out, const ImportReport& report, const ImportOptions& options,
                   bool makes_keys, milliseconds elapsed) {
  report_replacements(out, report);
  if (!report.first_numbered_key.empty()) {
    out.note(fmt::format("the numbered keys run from {} to {}",
                         quoted_excerpt(report.first_numbered_key),
                         quoted_excerpt(report.last_numbered_key)));
  }
  if (out.json()) {
    // Scripts compare the line for an export's entries as a whole, so it gets no more members.
    const std::string more = makes_keys ? fmt::format(", \"replaced\": {}, \"overwritten\": {}",
                                                      report.replaced, report.overwritten)
                                        : "";
    out.line(fmt::format("{{\"imported\": {}, \"expired\": {}, \"bad\": {}{}}}", report.imported,
                         report.expired, report.bad, more));
    return;
  }
  std::string text =
      fmt::format("{} {} in {}, {}/s", human_count(report.imported, "entry", "entries"),
                  options.check_only ? "checked" : "imported", human_duration(elapsed),
                  rate_of(report.imported, elapsed));
  if (report.expired > 0) text += fmt::format("; {} had expired", human_count(report.expired));
  if (report.unqueryable > 0) {
    text += fmt::format("; {} stored as text, which queries cannot read",
                        human_count(report.unqueryable));
  }
  if (options.skip_bad && report.bad > 0) {
    text += fmt::format("; {} left out", human_count(report.bad, "bad line", "bad lines"));
  }
  out.note(text);
}

RawInput raw_input(InputFile& file) {
  RawInput raw = {.name = file.name(),
                  .read = [&file](char* to, std::size_t bytes) { return file.read(to, bytes); }};
  if (file.size() > 0) raw.rewind = [&file] { return file.rewind(); };
  return raw;
}

Result<ImportOptions> read_import_options(const Session& session, const Arguments& arguments) {
  ImportOptions options;
  ASHLAR_TRY_ASSIGN(options.batch_entries, arguments.count("--batch", options.batch_entries));
  if (options.batch_entries == 0) return Status::invalid_argument("--batch must be at least 1");
  options.skip_bad = arguments.has("--skip-bad");
  options.check_only = arguments.has("--check");
  options.syncs = session.options().durability == Durability::kDisk;
  options.in_transaction = session.in_transaction();
  return options;
}

Result<Importer::OpenDatabase> prepare_import(Session& session, const ImportOptions& options) {
  const auto open_database = [&session]() -> Result<Backend*> {
    ASHLAR_TRY(session.open(Access::kWrite));
    return &session.backend();
  };
  // Only the creation of a database waits for the first entry. Other failures to open come first.
  std::error_code ignored;
  const bool may_create = session.options().create_if_missing && !session.options().read_only &&
                          !session.path().empty() && !session.is_remote() &&
                          !std::filesystem::exists(session.path() + "/CURRENT", ignored);
  if (!options.check_only && !may_create) ASHLAR_TRY(open_database().status());
  return Importer::OpenDatabase(open_database);
}

// The scan would find the prefixed copies, and copy them again until the disk is full.
Status refuse_copy_onto_itself(const Session& session,
                               const migrate::RedisSource::Options& source) {
  const std::optional<Target>& target = session.server();
  if (!target || source.key_prefix.empty()) return {};
  if (!migrate::is_same_server(source.url, source.tls.get(), target->url, target->tls.get()))
    return {};
  return Status::invalid_argument(
      "the source is the server that is imported into, so --prefix would copy its own copies; "
      "export to a file, and import that");
}

ImportReport report_with_left_out(const Importer& importer, const EntrySource& source,
                                  const OnNote& note) {
  ImportReport report = importer.report();
  if (const LeftOut* const left_out = source.left_out()) {
    for (const std::string& line : left_out->lines()) note(line);
    report.bad += left_out->key_count();
    report.lacks_parts = report.lacks_parts || left_out->has_parts();
  }
  return report;
}

Outcome import_redis(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(ImportOptions options, read_import_options(session, arguments));
  options.skip_bad = false;  // the source itself reports the keys that it leaves out
  ASHLAR_TRY_ASSIGN(auto redis_options, read_redis_options(arguments));
  if (!options.check_only) ASHLAR_TRY(refuse_copy_onto_itself(session, redis_options));
  ASHLAR_TRY_ASSIGN(const auto open_database, prepare_import(session, options));
  const OnNote note = [&](const std::string& message) { session.out().note(message); };
  std::optional<ProgressBar> bar(std::in_place, stderr, options.check_only ? "check" : "import",
                                 "keys");
  redis_options.on_note = note;
  // Otherwise each change between strings and collections would take a round trip.
  redis_options.allows_any_order = session.is_remote();
  redis_options.on_progress = [&](uint64_t done, uint64_t all) { bar->update(done, all, done); };
  ASHLAR_TRY_ASSIGN(const auto source, migrate::RedisSource::open(redis_options));
  if (options.check_only && !is_live_import(arguments))
    note_whether_followable(redis_options, session.out());
  Importer importer(open_database, *source, redis_options.url.to_string(), options, note);
  const Status status = importer.run([](const ImportReport& /*report*/) {});
  const milliseconds elapsed = bar->elapsed();
  bar.reset();
  ImportReport report = report_with_left_out(importer, *source, note);
  // SCAN may return a key more than once.
  report.imported -= std::min(report.imported, std::exchange(report.replaced, 0));
  report_import(session.out(), report, options, false, elapsed);
  ASHLAR_TRY(status);
  ASHLAR_TRY_ASSIGN(const uint64_t refused, import_indexes(session, arguments, source->indexes()));
  return report.bad + refused == 0 && !report.lacks_parts;
}

Outcome import_url(Session& session, const Arguments& arguments) {
  if (!is_live_import(arguments)) return import_redis(session, arguments);
  Outcome outcome = import_live(session, arguments);
  return outcome.ok() && arguments.has("--check") ? import_redis(session, arguments) : outcome;
}

CheckOptions check_options(Session& session, const Arguments& arguments,
                           const ImportOptions& options, std::string name) {
  // --check needs no database, but compares the documents with those of one that exists.
  std::error_code ignored;
  const bool exists =
      session.is_remote() ||
      (!session.path().empty() && std::filesystem::exists(session.path() + "/CURRENT", ignored));
  const bool has_target =
      session.is_open() || (options.check_only && exists && session.open(Access::kRead).ok());
  return {.name = std::move(name),
          .key_prefix = std::string(arguments.value("--prefix")),
          .target = has_target ? &session.db() : nullptr,
          .batch_entries = options.batch_entries,
          .skips_bad = options.skip_bad,
          .keeps_last = arguments.has("--keep-last"),
          .replaces = arguments.has("--replace")};
}

Outcome import(Session& session, const Arguments& arguments) {
  if (client::is_url(arguments[0])) return import_url(session, arguments);
  ASHLAR_TRY_ASSIGN(const ImportOptions options, read_import_options(session, arguments));
  ASHLAR_TRY_ASSIGN(SourceOptions source_options, read_source_options(arguments));
  ASHLAR_TRY_ASSIGN(const auto open_database, prepare_import(session, options));
  ASHLAR_TRY_ASSIGN(const auto input, InputFile::open(arguments[0]));
  const OnNote note = [&](const std::string& message) { session.out().note(message); };
  std::optional<ProgressBar> bar(std::in_place, stderr, options.check_only ? "check" : "import",
                                 "entries");
  ASHLAR_TRY_ASSIGN(auto unchecked,
                    open_source(raw_input(*input), std::move(source_options), note));
  if (arguments[0].ends_with(".aof"))  // such as an empty one
    return Status::invalid_argument(
        fmt::format("{} is part of an AOF; {}", input->name(), kAofAdvice));
  ASHLAR_TRY_ASSIGN(const auto source,
                    check_source(std::move(unchecked),
                                 check_options(session, arguments, options, input->name())));
  Importer importer(open_database, *source, input->name(), options, note);
  const Status status = importer.run([&](const ImportReport& report) {
    bar->update(input->bytes_read(), input->size(), report.imported);
  });
  const milliseconds elapsed = bar->elapsed();
  bar.reset();
  const ImportReport report = report_with_left_out(importer, *source, note);
  report_import(session.out(), report, options, source->makes_keys(), elapsed);
  ASHLAR_TRY(status);
  ASHLAR_TRY_ASSIGN(const uint64_t refused, import_indexes(session, arguments, source->indexes()));
  return report.bad + refused == 0 && !report.lacks_parts;
}

Result<uint64_t> export_entries(Backend& db, std::string_view prefix,
                                const Backend::VisitEntry& write_entry, ProgressBar& bar) {
  uint64_t total = 0;
  if (bar.visible()) {
    ASHLAR_TRY_ASSIGN(total, db.db().count(prefix));
  }
  uint64_t done = 0;
  const auto visit = [&](auto key, auto value, auto expires_at_ms) -> Status {
    if (interrupted()) return interrupted_error();
    ASHLAR_TRY(write_entry(key, value, expires_at_ms));
    ++done;
    bar.update(done, total, done);
    return {};
  };
  ASHLAR_TRY(db.for_each_entry(prefix, visit));
  return done;
}

Result<uint64_t> export_lines(Session& session, std::string_view prefix, OutputFile& output,
                              ProgressBar& bar) {
  Backend& db = session.backend();
  const auto write_line = [&](auto key, auto value, auto expires_at_ms) {
    return output.write(format_json_line(key, value, expires_at_ms) + "\n");
  };
  ASHLAR_TRY_ASSIGN(uint64_t done, export_entries(db, prefix, write_line, bar));
  // Without its record, a copy would run a job again from the start.
  if (prefix.empty()) ASHLAR_TRY(db.for_each_entry(kJobKeyPrefix, write_line));
  // A folder shows the same snapshot: a read-only view never advances, and a writer has no one
  // writing beside it.
  ASHLAR_TRY(export_server_keys(db, prefix, output, [&] {
    ++done;
    bar.update(done, done, done);
  }));
  return done;
}

Result<uint64_t> export_table(Session& session, std::string_view prefix, CsvStyle style,
                              OutputFile& output, ProgressBar& bar) {
  ASHLAR_TRY(require_no_server_keys(session.backend(), prefix));
  const Output out(output);
  FieldTable table(out, style, /*is_typed=*/true);
  uint64_t expiring = 0;
  const auto add_row = [&](auto key, auto value, auto expires_at_ms) {
    if (expires_at_ms) ++expiring;
    return table.add(key, value);
  };
  ASHLAR_TRY_ASSIGN(const uint64_t done, export_entries(session.backend(), prefix, add_row, bar));
  ASHLAR_TRY(table.finish());
  if (table.whole_values() > 0) {
    session.out().note(
        fmt::format("note: an import makes a field of the column \"value\", which holds {}; JSON "
                    "Lines keep every value",
                    human_count(table.whole_values(), "whole value", "whole values")));
  }
  if (expiring > 0) {
    session.out().note(fmt::format("note: a table omits the expiry of {}; JSON Lines keep it",
                                   human_count(expiring, "entry", "entries")));
  }
  return done;
}

// An export to a file starts again if it was not one snapshot.
constexpr int kExportAttempts = 3;

Result<uint64_t> export_snapshot(Session& session, const Arguments& arguments, RowFormat format,
                                 OutputFile& output, ProgressBar& bar) {
  const std::string_view prefix = arguments.value("--prefix");
  const CsvStyle style = {.delimiter = format == RowFormat::kTsv ? '\t' : ',',
                          .guards_formulas = !arguments.has("--no-guard")};
  uint64_t done = 0;
  ASHLAR_TRY(session.backend().in_one_snapshot(prefix, [&]() -> Status {
    ASHLAR_TRY_ASSIGN(done, format == RowFormat::kLines
                                ? export_lines(session, prefix, output, bar)
                                : export_table(session, prefix, style, output, bar));
    return {};
  }));
  return done;
}

// Writes the lines of the indexes, and names the indexes and libraries that the export leaves out.
Status export_definitions(Session& session, const Arguments& arguments, RowFormat format,
                          OutputFile& output) {
  if (format != RowFormat::kLines || !arguments.value("--prefix").empty())
    note_left_out_libraries(session);
  ASHLAR_TRY_ASSIGN(const auto indexes, indexes_to_export(session, arguments));
  for (const IndexInfo& index : indexes) ASHLAR_TRY(output.write(format_index_line(index) + "\n"));
  return {};
}

Outcome export_to(Session& session, const Arguments& arguments) {
  const std::string path = arguments.size() > 0 ? arguments[0] : "-";
  // Asked before there is a file to remove.
  if (interrupted()) return interrupted_error();
  ASHLAR_TRY_ASSIGN(const RowFormat format, destination_format(arguments, path));
  if (format == RowFormat::kTable) {
    return Status::invalid_argument("export writes jsonl, csv or tsv; find shows a table");
  }
  if (format != RowFormat::kLines && arguments.has("--with-indexes")) {
    return Status::invalid_argument("--with-indexes needs JSON Lines; a table cannot hold indexes");
  }
  uint64_t done = 0;
  milliseconds elapsed;
  for (int attempt = 1;; ++attempt) {
    ASHLAR_TRY_ASSIGN(const auto output, open_destination(session, arguments, path));
    ProgressBar bar(stderr, "export", "entries");
    const Result<uint64_t> exported = export_snapshot(session, arguments, format, *output, bar);
    if (exported.status().is(StatusCode::kConflict) && output->is_staged() &&
        attempt < kExportAttempts)
      continue;
    ASHLAR_TRY(exported.status());
    done = *exported;
    ASHLAR_TRY(export_definitions(session, arguments, format, *output));
    ASHLAR_TRY(output->finish());
    elapsed = bar.elapsed();
    break;
  }
  if (path == "-") return true;
  if (session.out().json()) {
    session.out().line(fmt::format("{{\"exported\": {}}}", done));
  } else {
    session.out().note(fmt::format("{} exported in {}, {}/s", human_count(done, "entry", "entries"),
                                   human_duration(elapsed), rate_of(done, elapsed)));
  }
  return true;
}

}  // namespace

std::vector<Command> transfer_commands() {
  constexpr std::string_view kGroup = "Import and export";
  return {
      {.name = "import",
       .group = kGroup,
       .synopsis = "FILE|URL",
       .summary = "Store a JSON, CSV or RDB file (- is standard input), or copy a Redis.",
       .details =
           "  import people.csv --key email --prefix user:\n"
           "The format is recognised by content: JSON Lines, a JSON array, indented JSON,\n"
           "mongoexport's output, CSV or TSV, also gzipped or in UTF-16. Each object or row\n"
           "becomes a document. The lines that export writes, {\"key\": \"…\", \"value\": …}, are\n"
           "stored as the entries that they describe; the manual page has their forms.\n"
           "Documents without a unique id get numbers as keys, which overwrite nothing.\n"
           "A file is checked first: a bad line or an unclear cell stores nothing, and the "
           "message\n"
           "names the option that settles it. JSON from a pipe is stored up to the bad line.\n"
           "  import redis://127.0.0.1:6379\n"
           "copies a running Redis or Valkey (also rediss:// and unix:///PATH), with expiry "
           "times,\n"
           "and names what it leaves out. The exit code is 1 if that includes keys or their "
           "parts.\n"
           "  import dump.rdb\n"
           "does the same for a dump file, which is checked before any key is stored.\n"
           "  import redis://127.0.0.1:6379 --follow --verify\n"
           "moves a Redis or an Ashlar server that is in use into an empty target, which may be a\n"
           "Redis. Once it follows, stop the source's writers, and press Control-C. With --check\n"
           "it writes nothing, and fails if the move could not start.",
       .minimum_words = 1,
       .maximum_words = 1,
       .options = import_options(),
       .access = Access::kNone,  // --check needs none, as it would make one
       .run = import},
      {.name = "export",
       .group = kGroup,
       .synopsis = "[FILE]",
       .summary = "Write all entries as JSON Lines or CSV; - is standard output.",
       .details =
           "The entries are those of one moment, or of the open transaction, less what expires\n"
           "meanwhile, in the form that import reads. FILE appears when it is complete.\n"
           "Collections and the keys of ashlar-server's other databases follow the plain entries.\n"
           "The endings .csv and .tsv choose a table with a column for each field, which omits\n"
           "expiry times, and fails at such keys. .json chooses an array, and .gz compresses.",
       .maximum_words = 1,
       .options = {{"--prefix", "P", "only keys that begin with P"},
                   {"--format", "FORMAT", "jsonl, csv or tsv (by the ending of FILE, else jsonl)"},
                   {"--with-indexes", "",
                    "add the index definitions, from which import builds them"},
                   kGzipOption,
                   kNoGuardOption},
       .run = export_to},
  };
}

}  // namespace ashlar::tools
