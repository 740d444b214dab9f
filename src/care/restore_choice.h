// Which database, base backup and commit files of a backup folder a restore uses.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "ashlar/backup.h"
#include "care/backup_index.h"
#include "care/commit_log.h"

namespace ashlar {

// The arguments of a restore that works, for the message of one that is refused.
struct RestoreAdvice {
  uint64_t number = 0;
  std::optional<uint64_t> to_us{};        // UINT64_MAX: all of the archive
  std::optional<uint64_t> database_id{};  // if set, it can stand in for the other two
};
// Spells them as the caller takes them.
using SpellAdvice = std::function<std::string(const RestoreAdvice& advice)>;

struct RestoreChoice {
  uint64_t number = 0;
  BackupIndex index;
  std::optional<BackupReach> chain;  // unless the log archive is used, or no commits are wanted
  std::string shortfall;  // what is missing, unless the chain has a commit after the time
};

std::string archive_of(const std::string& folder, const RestoreOptions& options);

// kInvalidArgument if another backup may be the one that is meant.
Result<RestoreChoice> choose_restore(Env& env, const std::string& folder,
                                     const RestoreOptions& options,
                                     std::optional<uint64_t> database_id, const SpellAdvice& spell);

// After a restore has met damage: says which options restore the latest state that is intact, of
// that database if it is known. Reads the backup that it names. Empty if there is none.
std::string advise_sound_backup(Env& env, const std::string& folder, const RestoreOptions& options,
                                std::optional<uint64_t> database_id);

}  // namespace ashlar
