// Restoring a backup, for a caller that shows progress.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "ashlar/backup.h"
#include "care/backup.h"

namespace ashlar {

// As restore_backup_with_logger(). `progress` starts again with each step: copying, reading the
// commit files, and verifying. `database_id` chooses among the folder's databases.
Result<RestoreReport> restore_backup_with_progress(
    std::string_view folder, std::string_view destination, const RestoreOptions& options,
    const Logger& logger, const BackupProgress& progress, std::optional<uint64_t> database_id = {});

}  // namespace ashlar
