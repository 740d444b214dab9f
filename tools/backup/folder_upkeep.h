// What a schedule does to its backup folder between base backups.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "care/commit_merger.h"
#include "tools/backup/backup_loop.h"

namespace ashlar::tools {

// Merges commit files, and checks that the newest state can still be restored. The checks read the
// folder as a restore does, and use nothing that the writer of its files remembers.
//
// Threads: one.
class FolderUpkeep {
 public:
  FolderUpkeep(Env& env, const std::string& folder, BackupLoop* loop)
      : env_(env), folder_(folder), loop_(*loop) {}

  // Merges the files that are due. `newest` is the number of the database's newest file.
  void merge(uint64_t database_id, uint64_t newest);

  // Whether this base backup, or a commit file that continues it, is missing or damaged; it warns
  // then. Most calls do nothing, some look at names and sizes, and the first reads the files. So
  // does one soon after read_again(). `goes_on` is called between files, and can end the check.
  bool finds_damage(const BaseBackup& newest, const std::function<bool()>& goes_on);
  void read_again() { must_read_ = true; }

 private:
  Status check(const BaseBackup& newest, bool reads, const std::function<bool()>& goes_on) const;

  Env& env_;
  const std::string& folder_;
  BackupLoop& loop_;
  std::optional<CommitMerger> merger_;
  uint64_t merged_database_id_ = 0;
  std::chrono::steady_clock::time_point next_merge_;
  std::chrono::steady_clock::time_point next_check_;
  std::chrono::steady_clock::time_point next_read_;
  std::chrono::seconds damage_pause_{0};
  bool must_read_ = true;
};

}  // namespace ashlar::tools
