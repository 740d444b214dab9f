// The commit files of a backup folder, and how far they bring each base backup forward.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "care/commit_file.h"

namespace ashlar {

// Locked by the process that follows or schedules. It tells a restore that the folder may be a
// copy which is still being uploaded.
inline constexpr char kScheduleFileName[] = "SCHEDULE";
inline constexpr char kCommitsFolderName[] = "commits";

// The id in 16 hexadecimal digits.
std::string database_name(uint64_t database_id);

struct BaseBackup {
  uint64_t number = 0;
  uint64_t taken_us = 0;
  uint64_t database_id = 0;
  Position position{};
};
// In the order taken, without those that are damaged or incomplete.
Result<std::vector<BaseBackup>> read_base_backups(Env& env, const std::string& folder);

// A base backup, and the unbroken chain of files that continues it.
struct BackupReach {
  BaseBackup base;
  uint64_t first_number = 0;  // of the chain's files; 0 if there is none
  CommitFile last{};
  uint64_t until_us = 0;  // it has every commit up to this time
  std::string gap{};      // the first run of missing files after the backup, if there is one
};

struct CommitSurvey {
  std::vector<BackupReach> reaches;  // of this database's base backups
  std::vector<std::string> gaps;     // one line for each run of files that is missing
  std::optional<CommitFile> newest;
  uint64_t highest_number = 0;  // that a file is known to have had
};

// The commit files of one database. Its memory does not grow with their number.
//
// Threads: any. Other processes may add, merge and prune files meanwhile.
class CommitLog {
 public:
  CommitLog(Env& env, const std::string& folder, uint64_t database_id);

  const std::string& path() const { return path_; }
  std::string path_of(const CommitFile& file) const;

  // The first number of the next subfolder.
  static uint64_t end_of_subfolder(uint64_t number);
  // All files in the subfolder of that number, in order. A merged one precedes those it covers.
  Result<std::vector<CommitFile>> files_beside(uint64_t number) const;
  static void drop_covered(std::vector<CommitFile>* files);

  // In order, from that number on, until `visit` returns false. Other names are ignored, and so are
  // the files that a merged one covers.
  Status for_each_file(uint64_t first_number,
                       const std::function<Result<bool>(const CommitFile&)>& visit) const;
  // `bases` may include those of other databases.
  Result<CommitSurvey> survey(std::span<const BaseBackup> bases) const;
  // Visits the commits that continue the base backup, until `after_file` returns false. `visit` may
  // be empty. kBusy if files are pruned meanwhile; errors of read_commit_file().
  Status read_chain(const BackupReach& reach, const VisitCommit& visit,
                    const std::function<bool(const CommitFile&)>& after_file) const;

  // Notes outside path() that there are files, so that their loss is noticed.
  Status note_followed() const;
  // Removes that note if there are no files.
  Status forget_loss() const;
  bool was_followed() const { return env_.is_name_taken(followed_path_); }
  // Notes that `newest` is still the last file at its until_us. It need not survive a power cut.
  Status note_idle(const CommitFile& newest) const;

 private:
  Status add_listing(const std::string& subfolder, std::vector<CommitFile>* files) const;

  Env& env_;
  const uint64_t database_id_;
  const std::string path_;
  const std::string followed_path_;
};

// A time in which every second can be restored.
struct RestorablePeriod {
  uint64_t database_id = 0;
  uint64_t from_us = 0;
  uint64_t until_us = 0;
};
// Empty for a folder without commit files.
Result<std::vector<RestorablePeriod>> restorable_periods(Env& env, const std::string& folder);

// Reads every commit file. Returns one line for each that is damaged, and for each gap.
// `progress` counts files, and ends the check with false.
Result<std::vector<std::string>> verify_commit_files(
    Env& env, const std::string& folder, const std::function<bool(uint64_t, uint64_t)>& progress);

}  // namespace ashlar
