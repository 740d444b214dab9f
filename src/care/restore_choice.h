// Which database, base backup and commit files of a backup folder a restore uses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/backup.h"
#include "care/backup_index.h"
#include "care/commit_log.h"

namespace ashlar {

struct RestoreChoice {
  uint64_t number = 0;
  BackupIndex index;
  std::optional<BackupReach> chain;  // unless the log archive is used, or no commits are wanted
  std::string short_chain_warning;   // for the case that the chain has no commit after the time
  std::string doubt;                 // why another backup may be the one that is meant
  std::vector<std::string> warnings;
};

std::string archive_of(const std::string& folder, const RestoreOptions& options);

// Without a `database_id` or a backup's number, it takes the database with the newest commit up to
// the options' time.
Result<RestoreChoice> choose_restore(Env& env, const std::string& folder,
                                     const RestoreOptions& options,
                                     std::optional<uint64_t> database_id);

// After a restore has met damage: says which options restore the latest state that is intact, of
// that database if it is known. Reads the backup that it names. Empty if there is none.
std::string advise_sound_backup(Env& env, const std::string& folder, const RestoreOptions& options,
                                std::optional<uint64_t> database_id);

}  // namespace ashlar
