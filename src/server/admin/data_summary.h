// What INFO says about the data. A cluster's node adds up its shards, without asking other nodes.
#pragma once

#include <cstdint>

#include "ashlar/statistics.h"
#include "server/state/server_state.h"
#include "types/store.h"

namespace ashlar::redis {

// In a cluster, only the fields that INFO shows are filled in, from all open replicas of shards.
Statistics summarize_engines(const ServerState& state);

struct MemoryUse {
  uint64_t client_bytes = 0;
  uint64_t used_bytes = 0;      // by clients and engines
  uint64_t resident_bytes = 0;  // 0 if it cannot be read
  uint64_t peak_bytes = 0;
};

// `engines` is from summarize_engines().
MemoryUse summarize_memory(const ServerState& state, const Statistics& engines);

struct KeySummary {
  uint64_t keys = 0;
  uint64_t expiring = 0;
  uint64_t mean_ttl_ms = 0;
};

// Counts up to 10,000 keys of one store, and estimates a larger number.
Result<KeySummary> summarize_store(Store& store, int database);

// Counts up to 10,000 keys of each shard that the server leads, and estimates larger ones.
// `store` is the command's.
Result<KeySummary> summarize_keys(const ServerState& state, Store& store, int database);

}  // namespace ashlar::redis
