// A base backup of a folder that another process may be writing to.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "care/backup.h"
#include "version/history.h"

namespace ashlar {

// Unlike a database that is opened read-only, it replays no WAL into memory. `on_state` is called
// with the backup's state before anything is copied, and its error ends the backup.
//   kBusy  the writer has removed files that the backup needs; or as of write_backup().
Result<BackupInfo> back_up_live_folder(
    Env& env, const std::string& database, const std::string& folder,
    const std::function<Status(uint64_t database_id, const Position& state)>& on_state,
    const BackupProgress& progress);

}  // namespace ashlar
