#include "version/numbered_files.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "table/format/table_format.h"
#include "table/format/value_file_format.h"
#include "version/manifest.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// Above every date and timestamp of up to 15 digits, and below all but 1 in 18,000 random numbers.
constexpr uint64_t kLeastSortFileNumber = 1'000'000'000'000'000;

struct UnsignedFile {
  FileName name;
  Result<FileSample> sample;
};

}  // namespace

bool has_signature(const FileSample& sample, const FileName& name) {
  switch (name.type) {
    case FileType::kManifest:
      return sample.has(0, kManifestMagic);
    case FileType::kLog:
      return has_segment_signature(sample, name.number);
    case FileType::kTable:
      return sample.has(0, kTableMagic);
    case FileType::kValues:  // a WAL segment may become a value file
      return sample.has(0, kValueFileMagic) || has_segment_signature(sample, name.number);
    case FileType::kSort:
      return name.number >= kLeastSortFileNumber;
  }
  return false;
}

Result<std::vector<NumberedFile>> list_numbered_files(
    Env& env, const std::string& folder, uint64_t newest,
    const std::function<bool(const FileName&)>& skip) {
  ASHLAR_TRY_ASSIGN(const auto entries, env.list(folder));
  std::vector<NumberedFile> files;
  std::vector<UnsignedFile> doubtful;
  for (const DirectoryEntry& entry : entries) {
    const auto name = parse_file_name(entry.name);
    if (!name || entry.is_directory || (skip && skip(*name))) continue;
    if (name->type == FileType::kSort) {
      if (has_signature({}, *name)) files.push_back({*name});
      continue;
    }
    Result<FileSample> sample = sample_file(env, join_path(folder, entry.name));
    if (sample.status().is(StatusCode::kBusy) || sample.status().is(StatusCode::kOutOfMemory)) {
      return std::move(sample).status();
    }
    if (sample.ok() && has_signature(*sample, *name)) {
      files.push_back({*name});
      newest = std::max(newest, name->number);
    } else {
      doubtful.push_back({*name, std::move(sample)});
    }
  }
  for (const auto& [name, sample] : doubtful) {
    const bool is_own = sample.ok() ? is_unsigned_database_file(*sample, name.number, newest)
                                    : is_reachable_number(name.number, newest);
    if (is_own) files.push_back({name, sample.ok()});
  }
  return files;
}

}  // namespace ashlar
