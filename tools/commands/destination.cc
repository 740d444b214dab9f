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

}  // namespace

Result<RowFormat> destination_format(const Output& out, const Arguments& arguments,
                                     const std::string& path) {
  if (arguments.has("--format")) return parse_row_format(arguments.value("--format"));
  std::string ending = lowercase_ending(path);
  if (ending == ".gz") ending = lowercase_ending(std::filesystem::path(path).stem());
  if (ending == ".csv") return RowFormat::kCsv;
  if (ending == ".tsv") return RowFormat::kTsv;
  if (ending == ".json") {
    out.note(fmt::format("note: {} gets JSON Lines, one object per line, not one array", path));
  } else if (std::ranges::find(kUnwrittenEndings, ending) != kUnwrittenEndings.end()) {
    out.note(
        fmt::format("warning: {} gets JSON Lines, because Ashlar does not write {} files; the "
                    "endings .csv, .tsv, .jsonl and .gz choose a format",
                    path, ending));
  }
  return RowFormat::kLines;
}

Result<std::unique_ptr<OutputFile>> open_destination(const Session& session,
                                                     const Arguments& arguments,
                                                     const std::string& path) {
  ASHLAR_TRY_ASSIGN(auto file, OutputFile::open(path, session.path()));
  if (!arguments.has("--gzip") && lowercase_ending(path) != ".gz") return file;
  if (file->is_terminal()) {
    return Status::invalid_argument(
        "gzip is not written to a terminal; name a file, or use a pipe");
  }
  file->compress();
  return file;
}

}  // namespace ashlar::tools
