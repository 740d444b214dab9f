#include "tools/commands/destination.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "base/ascii.h"
#include "base/try.h"

namespace ashlar::tools {
namespace {

constexpr auto kUnwrittenEndings = std::to_array<std::string_view>(
    {".xlsx", ".xls",    ".ods",     ".xml", ".html", ".yaml", ".yml",
     ".sql",  ".sqlite", ".parquet", ".rdb", ".bson", ".pdf",  ".zip",
     ".tar",  ".tgz",    ".7z",      ".zst", ".xz",   ".bz2",  ".lz4"});

std::string lowercase_ending(const std::filesystem::path& path) {
  return to_lower(path.extension().string());
}

// The ending before any .gz.
std::string format_ending(const std::filesystem::path& path) {
  return lowercase_ending(lowercase_ending(path) == ".gz" ? path.stem() : path);
}

}  // namespace

Result<RowFormat> destination_format(const Arguments& arguments, const std::string& path) {
  if (arguments.has("--format")) return parse_row_format(arguments.value("--format"));
  const std::string ending = format_ending(path);
  if (ending == ".csv") return RowFormat::kCsv;
  if (ending == ".tsv") return RowFormat::kTsv;
  if (std::ranges::contains(kUnwrittenEndings, ending)) {
    return Status::invalid_argument(
        fmt::format("Ashlar does not write {} files; use the ending .csv, which spreadsheets open, "
                    "or .tsv, .json or .jsonl, with .gz to compress",
                    ending));
  }
  return RowFormat::kLines;
}

Result<std::unique_ptr<OutputFile>> open_destination(const Session& session,
                                                     const Arguments& arguments,
                                                     const std::string& path) {
  ASHLAR_TRY_ASSIGN(auto file, OutputFile::open(path, session.path()));
  if (!arguments.has("--format") && format_ending(path) == ".json") file->make_array();
  if (!arguments.has("--gzip") && lowercase_ending(path) != ".gz") return file;
  if (file->is_terminal()) {
    return Status::invalid_argument(
        "gzip is not written to a terminal; name a file, or use a pipe");
  }
  file->compress();
  return file;
}

}  // namespace ashlar::tools
