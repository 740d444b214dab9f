// What the replicas of one node share.
#pragma once

#include <atomic>
#include <chrono>
#include <span>
#include <string>

#include "cluster/commit/coordinator.h"
#include "cluster/group/cluster_clock.h"
#include "cluster/group/disk_space.h"
#include "cluster/model/directory.h"
#include "cluster/model/identity.h"
#include "raft/log_store.h"
#include "server/clustering.h"

namespace ashlar::cluster {

// The node's one memory setting, divided. A replica's budget follows its share of all slots, so its
// commit limit is the same wherever it moves. The rest is lent to the replicas that the node holds.
struct MemoryShares {
  explicit MemoryShares(std::size_t node_bytes);
  std::size_t of_shard(const SlotRange& slots) const;
  // What the replica may cache beyond its budget. `held` has the slots of all replicas here.
  std::size_t extra_for(const SlotRange& slots, std::span<const SlotRange> held) const;

  std::size_t log_bytes = 0;
  std::size_t all_shards_bytes = 0;
};

// All that the group layer needs. It has no clients, so a simulation can provide it.
struct GroupContext {
  std::string folder_of(GroupId group) const;
  // For the database of a replica with these slots.
  Options options_for(const SlotRange& slots) const;
  // For a shard whose slots are not known yet. It keeps all of its WAL backlog.
  Result<std::unique_ptr<Database>> open_provisionally(const std::string& folder) const;
  void log(LogLevel level, std::string_view event, GroupId group, redis::LogField field) const;
  // The format version that a release must support to start on this node's folder, or to connect
  // to this node. It is stored in the manifest of the Raft log's database.
  uint64_t required_format() const;
  // Raises required_format() durably, unless it is at least `version`.
  Status require_format(uint64_t version) const;
  // The size above which a group truncates its Raft log.
  uint64_t log_limit() const;

  redis::ServerState& server;
  Env& env;
  const Identity& identity;
  Directory& directory;
  raft::LogStore& log_store;
  MemoryShares memory;
  ClusterClock& clock;
  DiskSpace& space;
  Coordinator& coordinator;
  EngineHosting hosting{};  // of the replicas' databases
  // How long a job waits for a commit turn before it ends, to be repeated.
  std::chrono::milliseconds turn_timeout{500};
  mutable std::atomic<std::size_t> replica_count{0};  // written by the Host
};

struct NodeContext : GroupContext {
  redis::ServerParts parts;
};

}  // namespace ashlar::cluster
