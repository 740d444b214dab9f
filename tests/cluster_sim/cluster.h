// The machines of a simulated cluster, and the network between them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "cluster/group/replica.h"
#include "cluster_sim/world.h"
#include "env/sim/sim_env.h"
#include "raft/bridge_library.h"

namespace ashlar::cluster_sim {

using cluster::GroupId;
using cluster::NodeId;
using cluster::Replica;

class Process;

// What outlives a node's process.
struct Machine {
  NodeId id() const { return identity.node; }

  cluster::Identity identity;
  std::unique_ptr<SimEnv> env;
  std::shared_ptr<Process> process;  // null while the node is down
  bool is_retired = false;           // it never starts again
  int64_t clock_error_us = 0;
  uint64_t disk_latency = 0;  // the longest time that a job takes beyond the usual
  uint64_t disk_hangs_until = 0;
  uint64_t paused_until = 0;
  bool loses_power_in_job = false;
};

// Threads: the world's.
class Cluster {
 public:
  using Delivery = std::function<void(Process&)>;

  // Draws the settings, and the number of shards unless that is given, and starts the founders.
  Cluster(World& simulated, const raft::BridgeLibrary& library, NodeId nodes, int shards = 0,
          bool with_unique_index = false);
  ~Cluster();

  // Adds the machine of a node that the table of nodes has got.
  void add_machine(NodeId id, const cluster::Founding& founding = {});
  // Null unless the node runs.
  Process* process(NodeId id) const;
  std::vector<Process*> processes() const;
  // The processes that believe that they lead the group.
  std::vector<Process*> leaders(GroupId group) const;

  // A node that stops starts again within seconds. These are not for use inside its events.
  void kill(Machine& machine);
  // The disk is left as it may be after a number of operations from `first_operation` on.
  void cut_power(Machine& machine, std::size_t first_operation = SIZE_MAX);

  // Runs `delivery` as an event of the receiver: never, once or twice. False if that is down.
  bool send(NodeId from, NodeId to, Delivery delivery);

  World& world;
  const raft::BridgeLibrary& bridge;
  std::map<NodeId, Machine> machines;
  const uint64_t raft_log_bytes;
  const bool has_unique_index;  // see unique_claims.h
  // Nothing that the first node sends reaches the second.
  std::set<std::pair<NodeId, NodeId>> cuts;
  // Until then packets are lost, duplicated and reordered.
  uint64_t lossy_until = 0;
  // Of the calls of transactions across shards.
  uint64_t call_timeout = 1500 * kMillisecond;
  bool delays_calls = false;
  bool delays_many_calls = false;  // then more often, and for less time
  uint64_t last_call = 0;
  // Is called whenever a process has applied entries.
  std::function<void(Process&)> on_applied = [](Process& /*process*/) {};

 private:
  void start(Machine& machine);
  void stop(Machine& machine, std::unique_ptr<SimEnv> next);

  const uint64_t latency_;
  std::map<std::pair<NodeId, NodeId>, uint64_t> last_arrivals_;
};

net::Address address_of(NodeId id);

}  // namespace ashlar::cluster_sim
