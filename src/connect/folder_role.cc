#include "connect/folder_role.h"

#include "base/try.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"

namespace ashlar::sharing {

FolderRole role_of_folder(const std::string& folder) {
  const auto has = [&](std::string_view name) {
    return real_env()->exists(join_path(folder, name)).value_or(false);
  };
  for (const char* const node : {".", ".."}) {
    if (has(join_path(node, kNodeLogFolderName)) && has(join_path(node, "NODE")))
      return FolderRole::kNode;
  }
  // `rm *` leaves hidden files.
  if (!has(kLockFileName) && !has(kCurrentFileName)) return FolderRole::kNone;
  if (has(kReplicaFileName)) return FolderRole::kReplica;
  return has(kPrimaryFileName) ? FolderRole::kPrimary : FolderRole::kNone;
}

Status record_server_role(const std::string& folder, bool is_replica) {
  Env& env = *real_env();
  const std::string role = join_path(folder, is_replica ? kReplicaFileName : kPrimaryFileName);
  const std::string other = join_path(folder, is_replica ? kPrimaryFileName : kReplicaFileName);
  if (env.is_name_taken(other)) {
    ASHLAR_TRY(env.rename(other, role));
  } else if (env.is_name_taken(role)) {
    return {};
  } else {
    ASHLAR_TRY(env.open_file(role, {.mode = OpenMode::kCreate}).status());
  }
  return env.sync_folder(folder);
}

}  // namespace ashlar::sharing
