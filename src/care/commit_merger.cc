#include "care/commit_merger.h"

#include <isa-l/crc.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "base/try.h"
#include "env/privacy.h"

namespace ashlar {
namespace {

// The newest files stay, because an upload may be about to read them.
constexpr uint64_t kUnmergedFiles = 10;
// Larger files fill the disk long before its inodes run out, and are not written twice.
constexpr uint64_t kLargestMergedPartBytes = uint64_t{1} << 20;
constexpr char kUnfinishedMergeName[] = "merge.new";

// The number before which all blocks can be merged.
uint64_t end_of_complete_blocks(uint64_t newest) {
  const uint64_t end = newest + 1 - std::min(newest + 1, kUnmergedFiles);
  return end - end % CommitMerger::kBlockFiles;
}

// Nullopt if the two cannot be one file.
std::optional<CommitFile> join_files(const CommitFile& first, const CommitFile& second,
                                     std::span<const BaseBackup> bases) {
  CommitFile joined = second;
  joined.from = first.from;
  joined.merged_from = first.first_number();
  const auto is_lost = [&](const BaseBackup& base) {  // [MERGE-2]
    return first.holds(base.position) && !joined.holds(base.position);
  };
  const bool can_join =
      second.continues(first) && !first.starts_chain() && std::ranges::none_of(bases, is_lost) &&
      first.number / CommitMerger::kBlockFiles == second.number / CommitMerger::kBlockFiles;
  return can_join ? std::optional(joined) : std::nullopt;
}

}  // namespace

bool CommitMerger::has_work(uint64_t newest) const {
  return next_ < end_of_complete_blocks(newest);
}

Result<CommitMerger::Merged> CommitMerger::merge(std::span<const BaseBackup> bases,
                                                 uint64_t newest) {
  uint64_t start = end_of_complete_blocks(newest);
  ASHLAR_TRY(log_.for_each_file(next_, [&](const CommitFile& file) {
    start = std::min(start, file.number);
    return false;
  }));
  const uint64_t end = std::min(end_of_complete_blocks(newest), CommitLog::end_of_subfolder(start));
  ASHLAR_TRY_ASSIGN(std::vector<CommitFile> files, log_.files_beside(start));
  std::erase_if(files,
                [&](const CommitFile& file) { return file.number < next_ || file.number >= end; });
  ASHLAR_TRY(remove_covered(files));
  CommitLog::drop_covered(&files);
  Merged done;
  for (std::span<const CommitFile> rest = files; !rest.empty();) {
    CommitFile merged = rest.front();
    std::size_t count = 1;
    for (; count < rest.size(); ++count) {
      const std::optional<CommitFile> joined = join_files(merged, rest[count], bases);
      if (!joined || !is_small(rest[count]) || (count == 1 && !is_small(merged))) break;
      merged = *joined;
    }
    const Status status = count > 1 ? merge_run(rest.first(count), merged) : Status();
    if (status.is(StatusCode::kCorruption)) {
      done.has_met_damage = true;
    } else {
      ASHLAR_TRY(status);
      if (count > 1) done.until_us = merged.until_us;
    }
    rest = rest.subspan(count);
  }
  next_ = end;
  return done;
}

bool CommitMerger::is_small(const CommitFile& file) const {
  const auto opened = env_.open_file(log_.path_of(file), {});
  return opened.ok() && (*opened)->size().value_or(UINT64_MAX) <= kLargestMergedPartBytes;
}

Result<uint32_t> CommitMerger::concatenate(std::span<const CommitFile> parts,
                                           const std::string& path) const {
  ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(path, {.mode = OpenMode::kCreate}));
  Privacy::of(env_, std::string(parent_folder(path))).apply(path);
  uint64_t offset = 0;
  uint32_t crc = UINT32_MAX;
  for (const CommitFile& part : parts) {
    ASHLAR_TRY_ASSIGN(const std::string bytes,
                      read_file(env_, log_.path_of(part), kLargestMergedPartBytes));
    ASHLAR_TRY(file->write(std::exchange(offset, offset + bytes.size()), bytes));
    crc = crc32_ieee(crc, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
  }
  ASHLAR_TRY(file->sync());
  for (; offset != 0; offset >>= 8) {  // POSIX appends the length
    const auto byte = static_cast<unsigned char>(offset);
    crc = crc32_ieee(crc, &byte, 1);
  }
  return crc;
}

// [MERGE-1]
Status CommitMerger::merge_run(std::span<const CommitFile> parts, CommitFile merged) const {
  const std::string subfolder(parent_folder(log_.path_of(merged)));
  const std::string unfinished = join_path(subfolder, kUnfinishedMergeName);
  remove_if_possible(env_, unfinished);
  const Result<uint32_t> cksum = concatenate(parts, unfinished);
  merged.cksum = cksum.value_or(0);
  const Status status = cksum.ok() ? check_commit_file(env_, unfinished, merged) : cksum.status();
  if (!status.ok()) remove_if_possible(env_, unfinished);
  ASHLAR_TRY(status);
  ASHLAR_TRY(env_.rename(unfinished, log_.path_of(merged)));
  ASHLAR_TRY(env_.sync_folder(subfolder));
  for (const CommitFile& part : parts) ASHLAR_TRY(env_.remove(log_.path_of(part)));
  return {};
}

// Finishes the merges that were interrupted. [MERGE-1]
Status CommitMerger::remove_covered(std::span<const CommitFile> files) const {
  for (auto file = files.begin(); file != files.end();) {
    const CommitFile& merged = *file++;
    if (file == files.end() || !merged.covers(*file)) continue;
    const std::string path = log_.path_of(merged);
    const bool is_sound = check_commit_file(env_, path, merged).ok();
    ASHLAR_TRY(env_.sync_folder(std::string(parent_folder(path))));
    for (; file != files.end() && merged.covers(*file); ++file) {
      if (is_sound) ASHLAR_TRY(env_.remove(log_.path_of(*file)));
    }
  }
  return {};
}

}  // namespace ashlar
