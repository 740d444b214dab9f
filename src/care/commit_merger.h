// Joins the small commit files of a backup folder, so that they do not use up its inodes.
#pragma once

#include <cstdint>
#include <span>
#include <utility>

#include "care/commit_log.h"

namespace ashlar {

// [MERGE-1] A file is removed only after the merged file that has its commits has been read back,
//           and its name has been synced. Readers ignore the files that a merged one covers.
// [MERGE-2] A merged file passes through the state of every base backup that its parts pass
//           through, although its name has only the last part's epoch.
//
// Threads: one at a time, and not beside pruning. The caller has the lock of kScheduleFileName.
class CommitMerger {
 public:
  // Files are merged within blocks of so many numbers.
  static constexpr uint64_t kBlockFiles = 50;

  struct Merged {
    uint64_t until_us = 0;  // of the newest file that was merged; 0 if there was none
    bool has_met_damage = false;
  };

  CommitMerger(Env& env, CommitLog log) : env_(env), log_(std::move(log)) {}

  // `newest` is the number of the newest file.
  bool has_work(uint64_t newest) const;
  // Merges the complete blocks of the next subfolder. A damaged file stays as it is, and so do
  // those that it would have been merged with. It may be repeated after any error.
  Result<Merged> merge(std::span<const BaseBackup> bases, uint64_t newest);

 private:
  bool is_small(const CommitFile& file) const;
  // Returns the cksum.
  Result<uint32_t> concatenate(std::span<const CommitFile> parts, const std::string& path) const;
  Status merge_run(std::span<const CommitFile> parts, CommitFile merged) const;
  Status remove_covered(std::span<const CommitFile> files) const;

  Env& env_;
  const CommitLog log_;
  uint64_t next_ = 0;  // the files before this number are done
};

}  // namespace ashlar
