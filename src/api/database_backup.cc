#include <string>

#include "api/database_parts.h"
#include "ashlar/database.h"
#include "ashlar/path.h"
#include "base/try.h"
#include "care/backup.h"

namespace ashlar {

Result<BackupInfo> Database::backup(Text folder) const {
  if (engine_ == nullptr) {
    return parts_->delegate->ask<BackupInfo>({.method = rpc::Method::kBackup, .key = folder});
  }
  ASHLAR_TRY(check_folder_path(folder, &engine_->env().env_for_copies()));
  // Tables are copied once, the log with each backup. If that can't be flushed, it will do.
  static_cast<void>(engine_->flush().ok());
  return write_backup(*engine_, std::string(folder));
}

}  // namespace ashlar
