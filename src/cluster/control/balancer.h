// Carries out the plan, on the node that leads the meta group, and raises an old format version.
#pragma once

#include <condition_variable>
#include <thread>

#include "base/mutex.h"
#include "cluster/control/plan.h"
#include "cluster/control/readiness.h"
#include "cluster/group/node_context.h"
#include "cluster/link/shard_client.h"

namespace ashlar::cluster {

// Gives the slots from `first_slot` on to a new shard, whose number it returns. Errors are those of
// commands.
Result<GroupId> split_shard(ShardClient& client, const ShardView& shard, int first_slot);

// plan_step() with the present time and this node's settings.
std::optional<Step> next_step(const NodeContext& context, const Topology& topology);

// It takes one step at a time, and waits to see its effect. A leader refuses a step that was
// planned for other members or slots than it has, so two balancers, or a stale one, do no harm.
//
// Threads: any.
class Balancer {
 public:
  // On every node it also shows each new topology to `readiness`.
  Balancer(const NodeContext* context, ShardClient* client, const Readiness* readiness);
  ~Balancer();

  // After the topology has changed.
  void wake();

 private:
  void work();
  void raise_format_if_due(const Topology& topology);
  Status take(const Step& step, const Topology& topology);

  const NodeContext& context_;
  const Directory& directory_;
  ShardClient& client_;
  const Readiness& readiness_;
  uint64_t next_raise_ns_ = 0;  // the thread's
  Mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::cluster
