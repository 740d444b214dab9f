// What a gateway runs as one atomic step: a command, the queue of an EXEC, or consecutive commands
// of a pipeline.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/commit/coordinator.h"
#include "server/clustering.h"

namespace ashlar::cluster {

// The Watch::key of a gateway's client: the keys of one WATCH on one shard.
struct RemoteWatch : redis::WatchedKey {
  std::unique_ptr<Coordinator::Lease> lease;
  LockSet locks;
};

struct Unit {
  enum class Kind : unsigned char { kCommand, kExec, kRun };
  using Visit = std::function<void(const redis::Command&, redis::Arguments)>;

  // Of the client's next requests.
  static Unit plan(redis::Client& client, const redis::ServerParts& parts,
                   const Topology& topology);

  void for_each_command(const redis::Client& client, const Visit& visit) const;
  // What it locks first if it runs on the gateway. Unlike `slots`, that has names and prefixes.
  LockSet locks(const redis::Client& client) const;
  // The size of its arguments. Nullopt if it must not share a transaction with other clients'
  // units.
  std::optional<std::size_t> bytes_in_batch(const redis::Client& client) const;
  // The first slots of the shards that have its slots, ascending.
  std::vector<int> shards(const Topology& topology) const;
  // Null unless that shard can run it alone.
  const ShardView* only_shard(const Topology& topology) const;
  // Whether each shard that it is known to need has a leader.
  bool has_leaders(const Topology& topology) const;
  bool writes() const { return slots.mode == LockMode::kExclusive; }

  Kind kind = Kind::kCommand;
  std::size_t requests = 1;
  redis::CommandFlags flags = 0;  // of all its commands
  LockSet slots;                  // with covers_shard it needs all shards
  int anchor = -1;                // see cluster/span/receipts.h
  bool scans_shard = false;       // it has a prefix whose keys are all in the anchor
  bool spans_shards = false;      // it has to run on the gateway, whatever its slots are
};

}  // namespace ashlar::cluster
