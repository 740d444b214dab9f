#include "tools/import/aof_files.h"

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

bool has_aof_name(std::string_view name) {
  return ends_with_any(
      name, {".aof", ".aof.gz", ".aof.manifest", ".base.rdb", ".base.rdb.gz", "appendonlydir"});
}

bool holds_aof(const std::filesystem::path& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; entry != end;
       entry.increment(error)) {
    if (has_aof_name(entry->path().native())) return true;
  }
  return false;
}

bool has_aof_since(const std::filesystem::path& folder, std::filesystem::file_time_type time) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; entry != end;
       entry.increment(error)) {
    if (!has_aof_name(entry->path().native())) continue;
    if (entry->is_directory(error) ? has_aof_since(entry->path(), time)
                                   : entry->last_write_time(error) >= time)
      return true;
  }
  return false;
}

}  // namespace

std::string_view describe_aof_text(std::string_view sample) {
  const auto take_line = [&] {
    const std::string_view line = sample.substr(0, sample.find_first_of("\r\n"));
    sample.remove_prefix(std::min(sample.size(), sample.find_first_not_of("\r\n", line.size())));
    return line;
  };
  const bool has_timestamp = sample.starts_with("#TS:");
  while (sample.starts_with('#')) take_line();
  const std::string_view line = take_line();
  if ((line.starts_with('*') && sample.starts_with('$')) || (has_timestamp && line.empty()))
    return "Redis commands (AOF or RESP)";
  const bool is_manifest = line.starts_with("file ") &&
                           line.find(" seq ") != std::string_view::npos &&
                           line.find(" type ") != std::string_view::npos;
  return is_manifest ? "the manifest of a Redis AOF" : "";
}

bool belongs_to_aof(const std::string& path) {
  if (has_aof_name(path)) return true;
  const std::filesystem::path place = std::filesystem::path(".") / path;
  return holds_aof(ends_with_any(path, {".rdb", ".rdb.gz"}) ? place.parent_path() : place);
}

bool has_newer_aof(const std::string& path, int64_t saved_at_s) {
  using namespace std::chrono;
  if (!ends_with_any(path, {".rdb", ".rdb.gz"})) return false;
  std::error_code ignored;
  auto saved = std::filesystem::last_write_time(path, ignored);
  if (saved_at_s > 0 && saved_at_s < UINT32_MAX)
    saved = std::min<decltype(saved)>(saved,
                                      file_clock::from_sys(sys_seconds(seconds(saved_at_s + 1))));
  return has_aof_since((std::filesystem::path(".") / path).parent_path(), saved);
}

}  // namespace ashlar::tools
