// The checks and replies of a rolling upgrade, for a primary with replicas and for a cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "commands/core/call.h"
#include "replication/versions.h"

namespace ashlar::redis {

// A replica, or a node of the cluster.
struct UpgradeMember {
  std::string name;     // "replica", or "node 3"
  std::string address;  // of its client port, or of its cluster port until that is known
  bool is_up = true;
  std::optional<replication::Versions> versions;  // from its last handshake
};
using UpgradeMembers = std::vector<UpgradeMember>;

// The version that `ASH.UPGRADE RAISE [version]` asks for, from `current` to kNewestFormat.
Result<uint64_t> raise_argument(const Call& call, uint64_t current);
// Fails unless every member is up and supports the version.
Status check_raise(const UpgradeMembers& members, uint64_t version);
// Fails if a member is known to have another ICU version than this server.
Status check_collated_index(const UpgradeMembers& members);
// The reply of ASH.UPGRADE STATUS.
void reply_upgrade_status(Reply& reply, uint64_t format_version, const UpgradeMembers& members);

}  // namespace ashlar::redis
