// Carries out the plan, on the node that leads the meta group.
#pragma once

#include <condition_variable>
#include <thread>

#include "base/mutex.h"
#include "cluster/control/plan.h"
#include "cluster/link/shard_client.h"
#include "server/state/log.h"

namespace ashlar::cluster {

// Gives the slots from `first_slot` on to a new shard, whose number it returns. Errors are those of
// commands.
Result<GroupId> split_shard(ShardClient& client, const ShardView& shard, int first_slot);

// It takes one step at a time, and waits to see its effect. A leader refuses a step that was
// planned for other members or slots than it has, so two balancers, or a stale one, do no harm.
//
// Threads: any.
class Balancer {
 public:
  Balancer(const Directory* directory, ShardClient* client, NodeId self, redis::Log log);
  ~Balancer();

  // After the topology has changed.
  void wake();

 private:
  void work();
  Status take(const Step& step, const Topology& topology);

  const Directory& directory_;
  ShardClient& client_;
  const NodeId self_;
  const redis::Log log_;
  Mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::cluster
