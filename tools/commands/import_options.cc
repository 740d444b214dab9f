#include "tools/commands/import_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "base/try.h"
#include "remote/settings.h"
#include "tools/format/text.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

Status wrong_import_option(std::string_view option, std::string_view choices,
                           std::string_view given) {
  return Status::invalid_argument(fmt::format("{} is {}, not '{}'", option, choices, given));
}

Status read_source_format(std::string_view name, SourceOptions* options) {
  const auto is = [&](std::string_view known) { return is_word(name, known); };
  if (is("json") || is("jsonl") || is("ndjson") || is("mongoexport")) {
    options->format = SourceFormat::kJson;
  } else if (is("entries")) {
    options->format = SourceFormat::kEntries;
  } else if (is("csv") || is("tsv")) {
    options->format = SourceFormat::kTable;
    if (is("tsv")) options->delimiter = '\t';
  } else {
    return wrong_import_option("--format", "json, jsonl, csv, tsv or entries", name);
  }
  return {};
}

Result<char> read_delimiter(std::string_view text) {
  if (text == "tab" || text == "\\t" || text == "\t") return '\t';
  if (text.size() == 1 && is_printable(text) && text != "\"") return text[0];
  return wrong_import_option("--delimiter", "one ASCII character or tab", text);
}

Result<char> read_decimal_mark(std::string_view text) {
  if (text == "point" || text == ".") return '.';
  if (text == "comma" || text == ",") return ',';
  return wrong_import_option("--decimal", "point or comma", text);
}

Result<DateOrder> read_date_order(std::string_view text) {
  if (text == "dmy") return DateOrder::kDayFirst;
  if (text == "mdy") return DateOrder::kMonthFirst;
  if (text == "ymd") return DateOrder::kYearFirst;
  return wrong_import_option("--dates", "dmy, mdy or ymd", text);
}

Result<Quoting> read_quoting(std::string_view text) {
  if (text == "standard") return Quoting::kStandard;
  if (text == "none") return Quoting::kNone;
  return wrong_import_option("--quoting", "standard or none", text);
}

Status read_json_options(const Arguments& arguments, SourceOptions* options) {
  options->array_name = arguments.value("--array");
  options->members_name = arguments.value("--members");
  if (options->array_name.empty() && options->members_name.empty()) return {};
  if (options->format == SourceFormat::kTable) {
    return Status::invalid_argument("--array and --members are for JSON, not for CSV or TSV");
  }
  if (options->format == SourceFormat::kGuess) options->format = SourceFormat::kJson;
  return {};
}

Status read_table_options(const Arguments& arguments, SourceOptions* options) {
  if (arguments.has("--quoting")) {
    ASHLAR_TRY_ASSIGN(options->quoting, read_quoting(arguments.value("--quoting")));
  }
  if (arguments.has("--delimiter")) {
    ASHLAR_TRY_ASSIGN(options->delimiter, read_delimiter(arguments.value("--delimiter")));
  }
  if (arguments.has("--decimal")) {
    ASHLAR_TRY_ASSIGN(options->decimal_mark, read_decimal_mark(arguments.value("--decimal")));
  }
  if (arguments.has("--dates")) {
    ASHLAR_TRY_ASSIGN(options->date_order, read_date_order(arguments.value("--dates")));
  }
  options->keeps_all_rows = arguments.has("--all-rows");
  ASHLAR_TRY_ASSIGN(options->header_line, arguments.count("--header", 0));
  if (!is_utf8(arguments.value("--columns"))) {
    return Status::invalid_argument("the names in --columns are not UTF-8");
  }
  options->column_names = split_at_commas(arguments.value("--columns"));
  options->text_columns = split_at_commas(arguments.list("--text"));
  options->numeric_columns = split_at_commas(arguments.list("--numeric"));
  options->null_texts = split_at_commas(arguments.list("--null"));
  if (options->delimiter != 0 && options->format == SourceFormat::kGuess) {
    options->format = SourceFormat::kTable;
  }
  return {};
}

// Refuses the options that belong to the other kind of source.
Status check_source_kind(const Arguments& arguments, bool is_redis) {
  constexpr std::array<std::string_view, 6> kShared = {"--prefix", "--batch",        "--skip-bad",
                                                       "--check",  "--with-indexes", "--replace"};
  constexpr std::array<std::string_view, 2> kLive = {"--follow", "--verify"};
  for (const CommandOption& option : import_options()) {
    const bool needs_url =
        option.name.starts_with("--source-") || std::ranges::count(kLive, option.name) > 0;
    if (arguments.has(option.name) && std::ranges::count(kShared, option.name) == 0 &&
        needs_url != is_redis) {
      return Status::invalid_argument(
          fmt::format("{} does not apply to {}", option.name, is_redis ? "a URL" : "a file"));
    }
  }
  return {};
}

Status read_source_tls(const Arguments& arguments, migrate::RedisSource::Options* options) {
  const net::TlsSettings files = {
      .certificate_file = std::string(arguments.value("--source-cert-file")),
      .key_file = std::string(arguments.value("--source-key-file")),
      .ca_file = std::string(arguments.value("--source-ca-file"))};
  if (files.certificate_file.empty() != files.key_file.empty()) {
    return Status::invalid_argument("--source-cert-file and --source-key-file belong together");
  }
  if (options->url.uses_tls) {
    ASHLAR_TRY_ASSIGN(options->tls, remote::load_tls(options->url, files));
  } else if (files.is_enabled() || !files.ca_file.empty()) {
    return Status::invalid_argument("certificates need a URL with rediss://");
  }
  return {};
}

}  // namespace

std::vector<CommandOption> import_options() {
  return {{"--key", "FIELDS", "make each key of these fields, as id,year (_id, id or key)"},
          {"--prefix", "TEXT", "put TEXT before each key"},
          {"--number", "", "number the documents, after the highest number in use"},
          {"--integer-keys", "", "make the key 1 of the id 1.0, even if that is text"},
          {"--keep-last", "", "of the lines with one key, store the last"},
          {"--array", "FIELD", "JSON: the documents are in this array, as in {\"users\": […]}"},
          {"--members", "FIELD", "JSON: this object maps keys to documents; . is the outermost"},
          {"--milliseconds", "", "JSON: store every $date as 2026-05-04T07:00:00.000Z"},
          {"--format", "FORMAT", "json, jsonl, csv, tsv, or entries for the lines of an export"},
          {"--encoding", "NAME", "such as windows-1252 (by the byte order mark, else UTF-8)"},
          {"--delimiter", "CHARACTER", "CSV: the character between cells, or tab"},
          {"--decimal", "MARK", "CSV: point or comma"},
          {"--dates", "ORDER", "CSV: dmy, mdy or ymd"},
          {"--all-rows", "", "CSV: also store rows that look like totals, or are cut off"},
          {"--quoting", "HOW", "CSV: standard, or none if quotes are ordinary text"},
          {"--header", "LINE", "CSV: the line with the column names"},
          {"--columns", "NAMES", "CSV: the column names if there is no header, as id,name"},
          {"--text", "COLUMNS", "CSV: store these columns as text"},
          {"--numeric", "COLUMNS", "CSV: store these columns as numbers"},
          {"--null", "TEXTS", "CSV: store these cells as null, as n/a,NULL"},
          {"--source-password-file", "FILE", "Redis: its password, unless the URL has one"},
          {"--source-ca-file", "FILE", "Redis: the authority that signed its certificate"},
          {"--source-cert-file", "FILE", "Redis: a client certificate for it"},
          {"--source-key-file", "FILE", "Redis: the key of that certificate"},
          {"--source-allow-stale", "", "Redis: copy a cut-off replica, or follow any"},
          {"--follow", "", "Redis: keep copying changes; Control-C drains them and ends"},
          {"--replace", "", "replace documents with other fields; with --follow, all keys"},
          {"--verify", "", "Redis: compare both sides, after --follow or without copying"},
          {"--with-indexes", "", "no effect: the source's indexes are always built"},
          {"--batch", "N", "write N entries in one step (1000)"},
          {"--skip-bad", "", "report bad lines and go on; the exit code is 1 then"},
          {"--check", "", "read everything and write nothing"}};
}

Result<migrate::RedisSource::Options> read_redis_options(const Arguments& arguments) {
  ASHLAR_TRY(check_source_kind(arguments, true));
  migrate::RedisSource::Options options;
  ASHLAR_TRY_ASSIGN(options.url, client::Url::parse(arguments[0], client::kRedisPort));
  if (options.url.password.value_or("").empty() && arguments.has("--source-password-file")) {
    const std::string path(arguments.value("--source-password-file"));
    ASHLAR_TRY_ASSIGN(options.url.password, client::read_password_file(path));
  }
  ASHLAR_TRY(read_source_tls(arguments, &options));
  options.allows_stale = arguments.has("--source-allow-stale");
  options.key_prefix = arguments.value("--prefix");
  return options;
}

Result<SourceOptions> read_source_options(const Arguments& arguments) {
  ASHLAR_TRY(check_source_kind(arguments, false));
  SourceOptions options;
  options.encoding = arguments.value("--encoding");
  options.key_field = arguments.list("--key");
  options.key_prefix = arguments.value("--prefix");
  options.numbers_keys = arguments.has("--number");
  options.has_integer_keys = arguments.has("--integer-keys");
  options.with_ms = arguments.has("--milliseconds");
  options.skips_bad = arguments.has("--skip-bad");
  if (arguments.has("--format")) {
    ASHLAR_TRY(read_source_format(arguments.value("--format"), &options));
  }
  const std::array<bool, 3> key_sources = {arguments.has("--key"), options.numbers_keys,
                                           options.format == SourceFormat::kEntries};
  if (std::ranges::count(key_sources, true) > 1) {
    return Status::invalid_argument("give only one of --key, --number and --format entries");
  }
  ASHLAR_TRY(read_table_options(arguments, &options));
  ASHLAR_TRY(read_json_options(arguments, &options));
  return options;
}

}  // namespace ashlar::tools
