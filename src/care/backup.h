// Taking a backup.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "ashlar/backup.h"
#include "db/engine.h"

namespace ashlar {

// For a caller that chooses the moment of a backup. The backup folder is not used between the two
// calls. Each may be empty.
struct BackupHooks {
  std::function<Status()> before_moment;  // an error ends the backup
  std::function<void()> on_moment;        // see CheckpointInfo
};

// Adds a backup of the engine's present state to the backup folder, which is created if need be.
//   kBusy         another backup into the folder is under way; or as of Engine::checkpoint().
//   kCorruption   the index of an earlier backup is damaged.
//
// [BACKUP-1] A backup appears under its number when everything that it names is on stable storage;
//            what an earlier attempt left is removed or used again.
Result<BackupInfo> write_backup(const Engine& engine, const std::string& folder,
                                BackupHooks hooks = {});

// The same for a source that works as Engine::write_checkpoint() does.
using BackupSource = std::function<Status(const std::string& folder,
                                          const PlaceCheckpointFile& place, CheckpointInfo* info)>;
Result<BackupInfo> write_backup(Env& env, const std::string& database, const std::string& folder,
                                const BackupSource& source);

// Removes the backups that `is_expired` selects, each as a whole, and then the shared files that no
// other names. A backup expires with all earlier ones of its database, which note_pruned() records.
// kBusy while a backup into the folder is under way.
Status remove_backups(Env& env, const std::string& folder,
                      const std::function<bool(const BackupInfo&)>& is_expired);

// Tells an upload that retention has removed what `subject` names up to `number`; FORMAT.md lists
// the subjects. The note is an empty file, so that it can be made on a full disk.
Status note_pruned(Env& env, const std::string& folder, const std::string& subject,
                   uint64_t number);

// For check_backup(), where reading a large backup would take too long.
inline constexpr uint64_t kQuickCheckBytes = uint64_t{1} << 30;
// kCorruption names a file of the backup that is missing or damaged. It reads up to `read_bytes`,
// and checks only the sizes of the other files.
Status check_backup(Env& env, const std::string& folder, uint64_t number, uint64_t read_bytes);

// False ends the work with kAborted.
using BackupProgress = std::function<bool(uint64_t done, uint64_t total)>;

// As verify_backups(), without the commit files.
Result<std::vector<std::string>> verify_base_backups(Env& world, const std::string& path,
                                                     const BackupProgress& progress);

}  // namespace ashlar
