// import and export: JSON Lines in and out.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/try.h"
#include "tools/commands/command.h"
#include "tools/commands/server_data.h"
#include "tools/commands/session.h"
#include "tools/io/importer.h"
#include "tools/io/interrupt.h"
#include "tools/io/json_lines.h"
#include "tools/io/output_file.h"
#include "tools/io/progress_bar.h"
#include "tools/io/units.h"

namespace ashlar::tools {

namespace {

using std::chrono::milliseconds;

std::string rate_of(uint64_t entries, milliseconds elapsed) {
  const auto ms = static_cast<uint64_t>(std::max<int64_t>(1, elapsed.count()));
  return human_count(entries * 1000 / ms);
}

void report_import(const Output& out, const ImportReport& report, const ImportOptions& options,
                   milliseconds elapsed) {
  if (out.json()) {
    out.line(fmt::format("{{\"imported\": {}, \"expired\": {}, \"bad\": {}}}", report.imported,
                         report.expired, report.bad));
    return;
  }
  std::string text =
      fmt::format("{} {} in {}, {}/s", human_count(report.imported, "entry", "entries"),
                  options.check_only ? "checked" : "imported", human_duration(elapsed),
                  rate_of(report.imported, elapsed));
  if (report.expired > 0) text += fmt::format("; {} had expired", human_count(report.expired));
  if (report.unqueryable > 0) {
    text += fmt::format("; {} stored as text, which queries skip", human_count(report.unqueryable));
  }
  if (options.skip_bad && report.bad > 0) {
    text += fmt::format("; {} left out", human_count(report.bad, "bad line", "bad lines"));
  }
  out.note(text);
}

Outcome import(Session& session, const Arguments& arguments) {
  ImportOptions options;
  ASHLAR_TRY_ASSIGN(options.batch_entries, arguments.count("--batch", options.batch_entries));
  if (options.batch_entries == 0) return Status::invalid_argument("--batch must be at least 1");
  options.skip_bad = arguments.has("--skip-bad");
  options.check_only = arguments.has("--check");
  if (!options.check_only) ASHLAR_TRY(session.open(Access::kWrite));
  ASHLAR_TRY_ASSIGN(const auto input, InputFile::open(arguments[0]));
  Importer importer(options.check_only ? nullptr : &session.db(), *input, options,
                    [&](const std::string& message) { session.out().note(message); });
  Status status;
  milliseconds elapsed;
  {
    ProgressBar bar(stderr, options.check_only ? "check" : "import", "entries");
    status = importer.run([&](const ImportReport& report) {
      bar.update(input->bytes_read(), input->size(), report.imported);
    });
    elapsed = bar.elapsed();
  }
  report_import(session.out(), importer.report(), options, elapsed);
  ASHLAR_TRY(status);
  return importer.report().bad == 0;
}

// Of one moment, or of the session's transaction.
Result<uint64_t> export_entries(const Session& session, const Database& db, std::string_view prefix,
                                OutputFile& output, ProgressBar& bar) {
  std::optional<Snapshot> moment;
  if (!session.in_transaction()) moment = db.snapshot();
  const Snapshot* const snapshot = moment ? &*moment : nullptr;
  uint64_t total = 0;
  if (bar.visible()) {
    ASHLAR_TRY_ASSIGN(total, db.count(prefix, {.snapshot = snapshot}));
  }
  uint64_t done = 0;
  const EntryRange entries = db.prefix(prefix, {.snapshot = snapshot});
  for (const auto& [key, value] : entries) {
    if (interrupted()) return interrupted_error();
    const auto expires_at_ms = db.expires_at_ms(key, {.snapshot = snapshot});
    // Written without its expiry, what has expired since would come back for ever.
    if (expires_at_ms.status().is(StatusCode::kNotFound)) continue;
    ASHLAR_TRY(expires_at_ms.status());
    ASHLAR_TRY(output.write(format_json_line(key, value, *expires_at_ms)));
    ASHLAR_TRY(output.write("\n"));
    ++done;
    bar.update(done, total, done);
  }
  ASHLAR_TRY(entries.status());
  // The same snapshot: a read-only view never advances, and a writer has no one writing beside it.
  ASHLAR_TRY(export_server_keys(db, prefix, output, [&] {
    ++done;
    bar.update(done, std::max(done, total), done);
  }));
  return done;
}

Outcome export_to(Session& session, const Arguments& arguments) {
  const std::string path = arguments.size() > 0 ? arguments[0] : "-";
  // Asked before there is a file to remove.
  if (interrupted()) return interrupted_error();
  ASHLAR_TRY_ASSIGN(const auto output, OutputFile::open(path, session.path()));
  uint64_t done = 0;
  milliseconds elapsed;
  {
    ProgressBar bar(stderr, "export", "entries");
    ASHLAR_TRY_ASSIGN(
        done, export_entries(session, session.db(), arguments.value("--prefix"), *output, bar));
    ASHLAR_TRY(output->finish());
    elapsed = bar.elapsed();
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
       .synopsis = "FILE",
       .summary = "Store the entries of a JSON Lines file; - is standard input.",
       .details =
           "Each line is {\"key\": \"…\", \"value\": any JSON}. In place of \"value\" there may "
           "be\n"
           "\"value_text\" (a string, stored without quotes) or \"value_base64\", in place of\n"
           "\"key\" there may be \"key_base64\"; \"expires_at_ms\" is the time of expiry. A bad\n"
           "line, or one that a unique index refuses, ends the import with its number; everything\n"
           "before it is stored. Lines with \"db\" or \"type\" hold the keys of ashlar-server's\n"
           "other databases and its collections; the manual page has their form.",
       .minimum_words = 1,
       .maximum_words = 1,
       .options = {{"--batch", "N", "write N entries in one step (1000)"},
                   {"--skip-bad", "", "report bad lines and go on; the exit code is 1 then"},
                   {"--check", "", "read everything and write nothing"}},
       .access = Access::kNone,  // --check needs none, as it would make one
       .run = import},
      {.name = "export",
       .group = kGroup,
       .synopsis = "[FILE]",
       .summary = "Write all entries as JSON Lines; - is standard output.",
       .details =
           "The entries are those of one moment, or of the open transaction, less what expires\n"
           "meanwhile, in the form that import reads. FILE appears when it is complete.\n"
           "Collections and the keys of ashlar-server's other databases follow the plain entries.",
       .maximum_words = 1,
       .options = {{"--prefix", "P", "only keys that begin with P"}},
       .run = export_to},
  };
}

}  // namespace ashlar::tools
