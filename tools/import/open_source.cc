#include "tools/import/open_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/import/aof_files.h"
#include "tools/import/csv_source.h"
#include "tools/import/gunzip.h"
#include "tools/import/json_layout.h"
#include "tools/import/json_objects.h"
#include "tools/import/json_source.h"
#include "tools/import/rdb_source.h"
#include "tools/import/transcode.h"

namespace ashlar::tools {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view kWhiteSpace = " \t\r\n";

struct ForeignFormat {
  std::string_view magic;
  std::string_view advice;
  std::size_t offset = 0;
};

constexpr std::string_view kMarkupAdvice = "XML or HTML; convert it to JSON or CSV";

constexpr auto kForeignFormats = std::to_array<ForeignFormat>({
    {"PK\x03\x04",
     "a zip archive or a workbook (xlsx, ods); save the sheet as CSV, or unpack the "
     "archive with: unzip -p FILE | ashlar DB import -"},
    {"\xd0\xcf\x11\xe0", "an Excel workbook (xls); save the sheet as CSV"},
    {"SQLite format 3\0"sv,
     "an SQLite database; import a table with: sqlite3 -json FILE "
     "'select * from TABLE' | ashlar DB import -"},
    {"\x28\xb5\x2f\xfd", "compressed with Zstandard; type: zstd -dc FILE | ashlar DB import -"},
    {"\xfd\x37zXZ", "compressed with xz; type: xz -dc FILE | ashlar DB import -"},
    {"1AY&SY", "compressed with bzip2; type: bzip2 -dc FILE | ashlar DB import -", 4},
    {"\x04\x22\x4d\x18", "compressed with LZ4; type: lz4 -dc FILE | ashlar DB import -"},
    {kGzipMagic, "compressed with gzip twice; type: gzip -dc FILE | ashlar DB import -"},
    {"ustar\0"sv, "a tar archive; unpack it, and import each file", 257},
    {"ustar  \0"sv, "a tar archive; unpack it, and import each file", 257},
    {"PAR1\x15", "a Parquet file; convert it to JSON or CSV"},
    {"%PDF-", "a PDF document; save its table as CSV"},
    {"\x6d\xe2\x99\x81", "a mongodump archive; restore it, and write JSON with mongoexport"},
    {"<?xml", kMarkupAdvice},
    {"<!DOCTYPE", kMarkupAdvice},
    {"<!doctype", kMarkupAdvice},
    {"<html", kMarkupAdvice},
});

std::string_view first_line_of(std::string_view text) {
  return text.substr(0, text.find_first_of("\r\n"));
}

std::string_view after_white_space(std::string_view text) {
  return text.substr(std::min(text.size(), text.find_first_not_of(kWhiteSpace)));
}

std::string_view after_first_line(std::string_view text) {
  return after_white_space(text.substr(first_line_of(text).size()));
}

// Empty if the sample is not of a format that is known to be unreadable.
std::string_view foreign_format(std::string_view sample) {
  for (const ForeignFormat& format : kForeignFormats) {
    if (sample.substr(std::min(sample.size(), format.offset)).starts_with(format.magic)) {
      return format.advice;
    }
  }
  return {};
}

// Returns a command that prints a table of the SQL dump; empty if the sample is no such dump.
std::string_view sql_dump_advice(std::string_view sample) {
  const auto starts = [&](std::initializer_list<std::string_view> words) {
    const auto fits = [&](auto w) { return is_word(sample.substr(0, w.size()), to_lower(w)); };
    return std::ranges::any_of(words, fits);
  };
  if (sample.find(";\n") == sample.npos && sample.find(";\r") == sample.npos) return {};
  for (sample = after_white_space(sample);; sample = after_first_line(sample)) {
    if (starts({"-- PostgreSQL database"}))
      return "restore it, and type: psql DATABASE -XAt -c 'select to_jsonb(t.*) from TABLE t'";
    if (starts({"-- MySQL dump", "-- MariaDB dump", "-- phpMyAdmin", "/*!", "/*M!"})) {
      return "restore it, and type: mysql DATABASE -NBr --default-character-set=utf8mb4 -e "
             "\"select json_object('COLUMN', COLUMN, ...) from TABLE\"";
    }
    if (!starts({"--", "/*", "SET ", "USE "})) break;
  }
  const bool is_sql = starts({"PRAGMA ", "BEGIN;", "BEGIN TRANSACTION;", "START TRANSACTION;",
                              "CREATE TABLE ", "CREATE DATABASE ", "DROP TABLE ", "INSERT INTO "});
  if (!is_sql) return {};
  return "for SQLite, type: sqlite3 -json :memory: '.read FILE' 'select * from TABLE'";
}

// A title or a column name may start with a bracket too: [Draft], [2024] Sales.
bool starts_like_json(std::string_view text) {
  if (!text.starts_with('[')) return text.starts_with('{');
  const std::string_view inside = after_white_space(text.substr(1));
  return inside.empty() || std::string_view("{[]\"/").find(inside[0]) != std::string_view::npos ||
         first_line_of(text) == "[" || is_json(first_line_of(text));
}

// JSON after a comment or a bad line is still JSON, so that the message or --skip-bad fits it.
bool holds_json(std::string_view sample) {
  bool is_start = true;
  for (std::string_view rest = after_white_space(sample); !rest.empty();
       rest = after_first_line(rest)) {
    const std::string_view line = first_line_of(rest);
    if (is_start && starts_like_json(rest)) return true;
    if (line.starts_with("{\"") && is_json(line)) return true;
    is_start =
        is_start && (line.starts_with('/') || line.starts_with('#') || line.starts_with('`'));
  }
  return false;
}

Status read_past_white_space(ReadBuffer& buffer) {
  while (after_white_space(buffer.view()).empty() && buffer.view().size() < kSampleBytes &&
         !buffer.has_ended()) {
    ASHLAR_TRY(buffer.more().status());
  }
  return {};
}

Result<SourceFormat> guess_format(TextInput& input) {
  ReadBuffer& buffer = input.buffer();
  // JSON Lines from a live pipe must not wait for a whole sample.
  ASHLAR_TRY(read_past_white_space(buffer));
  if (after_white_space(buffer.view()).starts_with('{')) return SourceFormat::kJson;
  ASHLAR_TRY(buffer.fill(kSampleBytes));
  const std::string_view sample = buffer.view().substr(0, kSampleBytes);
  if (const std::string_view advice = foreign_format(sample); !advice.empty()) {
    return input.error_at(1, fmt::format("the file is {}", advice));
  }
  if (const std::string_view aof = describe_aof_text(sample); !aof.empty()) {
    return input.error_at(1, fmt::format("the file is {}; {}", aof, kAofAdvice));
  }
  if (after_white_space(sample).empty() || holds_json(sample)) return SourceFormat::kJson;
  if (first_line_of(sample).find('\0') == std::string_view::npos) return SourceFormat::kTable;
  return input.error_at(
      1,
      "the file is binary, not JSON or CSV; if it is UTF-16 text, give --encoding "
      "utf-16le or utf-16be; if it is BSON, convert it with bsondump");
}

// Returns a sample of a text that starts with a bracket. JSON Lines of objects are not waited for.
Result<std::string_view> sample_array(ReadBuffer& buffer) {
  ASHLAR_TRY(read_past_white_space(buffer));
  if (!after_white_space(buffer.view()).starts_with('[')) return std::string_view();
  ASHLAR_TRY(buffer.fill(kSampleBytes));
  return after_white_space(buffer.view().substr(0, kSampleBytes));
}

// UTF-16 without a mark can be valid UTF-8, with a zero byte beside each ASCII character. Zero
// bytes elsewhere are data or a bad line, and an export has those of its keys and values.
Status refuse_unmarked_utf16(TextInput& input, SourceFormat format) {
  if (input.has_stated_encoding()) return {};
  bool has_zeros = false;
  if (format == SourceFormat::kTable) {
    ASHLAR_TRY(input.buffer().fill(kSampleBytes));
    const std::string_view sample = input.buffer().view().substr(0, kSampleBytes);
    has_zeros =
        !sample.starts_with("key") && (first_line_of(sample).contains('\0') ||
                                       sample.contains("\n\0"sv) || sample.contains("\0\n"sv));
  } else {
    ASHLAR_TRY(input.buffer().fill(kLongestMarkBytes));
    const std::string_view start = input.buffer().view().substr(0, kLongestMarkBytes);
    has_zeros = start.contains('\0') && start.find_first_not_of('\0') != std::string_view::npos;
  }
  if (!has_zeros) return {};
  return Status::invalid_argument(
      fmt::format("{} has zero bytes, as UTF-16 has; name its encoding with --encoding utf-16le, "
                  "utf-16be or utf-8",
                  input.name()));
}

Status complete_options(TextInput& input, const OnNote& on_note, SourceOptions* options) {
  ASHLAR_TRY_ASSIGN(const std::string_view array, sample_array(input.buffer()));
  options->has_row_lines = starts_with_row_lines(array);
  if (options->format != SourceFormat::kGuess) return {};
  if (!options->column_names.empty()) {
    options->format = starts_like_json(array) ? SourceFormat::kJson : SourceFormat::kTable;
    return {};
  }
  ASHLAR_TRY_ASSIGN(options->format, guess_format(input));
  if (const auto advice = sql_dump_advice(input.buffer().view()); !advice.empty()) {
    return input.error_at(
        1,
        fmt::format("the file is an SQL dump, which import does not run; {} | ashlar DB import -",
                    advice));
  }
  return options->format == SourceFormat::kJson ? find_json_layout(input, on_note, options)
                                                : Status();
}

}  // namespace

Result<std::unique_ptr<EntrySource>> open_source(RawInput raw, SourceOptions options,
                                                 OnNote on_note) {
  ASHLAR_TRY_ASSIGN(auto input, TextInput::open(std::move(raw), options.encoding));
  if (options.format == SourceFormat::kGuess &&
      !after_white_space(input->buffer().view()).starts_with('{')) {
    ASHLAR_TRY(input->buffer().fill(kRdbHeaderBytes));
    if (starts_like_rdb(input->buffer().view()))
      return open_rdb_source(std::move(input), options, on_note);
  }
  ASHLAR_TRY(complete_options(*input, on_note, &options));
  ASHLAR_TRY(refuse_unmarked_utf16(*input, options.format));
  if (options.format == SourceFormat::kTable) {
    if (options.with_ms) on_note("note: --milliseconds does not change CSV or TSV");
    return open_csv_source(std::move(input), std::move(options), std::move(on_note));
  }
  // A pipe that has ended already can be checked like a file.
  if (input->buffer().has_ended()) ASHLAR_TRY(input->allow_rewind());
  return open_json_source(std::move(input), std::move(options), std::move(on_note));
}

}  // namespace ashlar::tools
