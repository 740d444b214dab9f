// Which of a pipeline's requests can run concurrently on different shards.
#pragma once

#include <cstdint>
#include <vector>

#include "commands/core/command_table.h"
#include "server/run/router.h"

namespace ashlar::redis {

// Returns the shard of each of the client's next requests, up to the first barrier.
//
// A request is independent of those on other shards if it only reads or writes its own keys, or
// belongs to a complete MULTI of such commands. Every other request is a barrier: it may change the
// session, block, or observe several shards.
std::vector<uint32_t> plan_pipeline(const Client& client, const CommandTable& commands,
                                    const Router::ShardLocator& locate);

}  // namespace ashlar::redis
