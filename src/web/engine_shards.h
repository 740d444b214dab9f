// The databases that a server has, whether it stands alone or is a node of a cluster.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/front/slot_router.h"
#include "server/state/server_state.h"

namespace ashlar::web {

// Its database may be used only under a lease [SRV-4].
struct LocalShard {
  std::shared_ptr<redis::Shard> shard;
  std::shared_ptr<cluster::Replica> replica;  // null outside a cluster
};

// Null outside a cluster.
cluster::SlotRouter* slot_router_of(const redis::ServerState& server);
// Those with clients' data, in the order of their slots.
std::vector<LocalShard> local_shards(const redis::ServerState& server);
// As ASH.CLUSTER STATUS names it: a number, or "meta".
std::string shard_label(cluster::GroupId group);

}  // namespace ashlar::web
