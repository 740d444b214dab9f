// What a folder is to ashlar-server. The role stays while the server is not running.
#pragma once

#include <string>

#include "ashlar/status.h"
#include "care/replica_progress.h"

namespace ashlar::sharing {

// Empty files, so that a full disk can take them.
inline constexpr char kPrimaryFileName[] = ".primary";
using ashlar::kReplicaFileName;
inline constexpr char kNodeLogFolderName[] = "raft-log";

enum class FolderRole : unsigned char {
  kNone,
  kPrimary,  // with or without replicas
  kReplica,
  kNode,  // the folder of a cluster's node, or a database in it
};

FolderRole role_of_folder(const std::string& folder);
// The caller holds the folder's lock.
Status record_server_role(const std::string& folder, bool is_replica);

}  // namespace ashlar::sharing
