#include "tools/output/database_files.h"

#include <string>
#include <string_view>
#include <system_error>

#include "care/backup_index.h"
#include "db/log/log_archive.h"
#include "env/posix/posix_env.h"
#include "version/current_file.h"
#include "version/file_names.h"
#include "wal/log_format.h"

namespace ashlar::tools {
namespace {

bool is_reserved_name(std::string_view name) {
  constexpr std::string_view kReplacement = ".new";
  if (name.ends_with(kReplacement)) name.remove_suffix(kReplacement.size());
  return name == kCurrentFileName || name == kLockFileName || is_unnumbered_log_file(name) ||
         name == kBackupIndexName || name == kArchiveName || parse_file_name(name).has_value();
}

// A backup has the CURRENT file of a database.
bool is_database_or_archive(const std::filesystem::path& folder) {
  return read_current(*real_env(), folder).ok() || read_archive_owner(*real_env(), folder).ok();
}

bool is_shared_by_backups(const std::filesystem::path& folder, const std::filesystem::path& name) {
  if (folder.filename() != kSharedFolderName) return false;
  if (name.extension() != ".table" && name.extension() != ".values") return false;
  const auto backups = backup_numbers(*real_env(), folder.parent_path());
  return backups.ok() && !backups->empty();
}

bool is_linked_from(const std::filesystem::path& database, const std::filesystem::path& target) {
  const auto entries = real_env()->list(database);
  if (!entries.ok()) return false;
  for (const DirectoryEntry& entry : *entries) {
    std::error_code missing;
    if (is_reserved_name(entry.name) && equivalent(database / entry.name, target, missing)) {
      return true;
    }
  }
  return false;
}

}  // namespace

Status check_not_database_file(const std::filesystem::path& target,
                               const std::filesystem::path& database) {
  std::error_code missing;  // then the target can't be created either
  const auto folder = canonical(absolute(target, missing).parent_path(), missing);
  const bool is_reserved =
      is_reserved_name(target.filename().string()) &&
      (equivalent(folder, database, missing) || is_database_or_archive(folder));
  if (!is_reserved && !is_shared_by_backups(folder, target.filename()) &&
      !is_linked_from(database, target)) {
    return {};
  }
  return Status::invalid_argument(target.string() +
                                  " is reserved for a database's own data; choose another file");
}

}  // namespace ashlar::tools
