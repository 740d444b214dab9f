// The ShardService of a real server.
#pragma once

#include <memory>

#include "cluster/group/shard_service.h"
#include "server/clustering.h"

namespace ashlar::cluster {

// Gives the shard its writer, and a sweeper while it is open.
std::unique_ptr<ShardService> serve_shard(const redis::ServerParts& parts, redis::Shard* shard);

}  // namespace ashlar::cluster
