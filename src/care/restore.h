// Restoring a backup, for a caller that shows progress.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "ashlar/backup.h"
#include "care/backup.h"
#include "care/restore_choice.h"

namespace ashlar {

// As restore_backup(). `progress` starts again with each step: copying, reading the
// commit files, and verifying. `database_id` chooses among the folder's databases.
Result<RestoreReport> restore_backup_with_progress(std::string_view folder,
                                                   std::string_view destination,
                                                   RestoreOptions options, const SpellAdvice& spell,
                                                   const BackupProgress& progress,
                                                   std::optional<uint64_t> database_id = {});

}  // namespace ashlar
