// What the replicas of one node share.
#pragma once

#include <functional>
#include <string>

#include "cluster/model/directory.h"
#include "cluster/model/identity.h"
#include "raft/log_store.h"
#include "server/clustering.h"

namespace ashlar::cluster {

// The node's one memory setting, divided. A shard's part follows its share of the slots, so the
// parts never add up to more, whichever shards the node gets.
struct MemoryShares {
  explicit MemoryShares(std::size_t node_bytes);
  std::size_t of_shard(const SlotRange& slots) const;

  std::size_t log_bytes = 0;
  std::size_t all_shards_bytes = 0;
};

struct NodeContext {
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

  redis::ServerParts parts;
  redis::ServerState& server;
  Env& env;
  const Identity& identity;
  Directory& directory;
  raft::LogStore& log_store;
  MemoryShares memory;
};

}  // namespace ashlar::cluster
