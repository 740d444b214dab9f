// Every gateway is also a sentinel, which names a gateway as the master.
#pragma once

#include <set>
#include <string>

#include "cluster/front/cluster_view.h"
#include "commands/core/command_table.h"

namespace ashlar::cluster {

// Each names itself, unless the cluster shares its settings. Then all name the same one. When a
// gateway that clients were sent to fails, the others publish +switch-master with one successor.
//
// Threads: any.
class Sentinel {
 public:
  explicit Sentinel(const ClusterView* view) : view_(*view) {}

  // Returns 0 if this node is cut off, so that the client asks the next sentinel.
  NodeId master_for(std::string_view name, const Topology& topology);
  // A few times a second. It does not wait.
  void tick();

 private:
  // The gateways that some sentinel names.
  std::set<NodeId> masters(const Topology& topology) const;
  void note_masters(const Topology& topology) ASHLAR_REQUIRES(mutex_);

  const ClusterView& view_;
  Mutex mutex_;
  std::set<std::string, std::less<>> names_ ASHLAR_GUARDED_BY(mutex_);  // that clients have used
  std::map<NodeId, net::Address> masters_ ASHLAR_GUARDED_BY(mutex_);    // at the last tick
  uint64_t topology_version_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

void add_sentinel_commands(redis::CommandTable* table);

}  // namespace ashlar::cluster
