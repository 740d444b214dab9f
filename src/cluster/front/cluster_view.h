// What the cluster's commands work with.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "cluster/control/readiness.h"
#include "cluster/driver/publications.h"
#include "cluster/front/client_route.h"
#include "cluster/group/host.h"
#include "cluster/link/request_pool.h"
#include "cluster/link/shard_client.h"
#include "cluster/span/cuts.h"

namespace ashlar::cluster {

// Threads: any.
struct ClusterView {
  // Null if this node has none, or belongs to no cluster yet.
  std::shared_ptr<Replica> find(GroupId group) const {
    Host* const running = host;
    return running == nullptr ? nullptr : running->find(group);
  }
  std::vector<std::shared_ptr<Replica>> replicas() const {
    Host* const running = host;
    return running == nullptr ? std::vector<std::shared_ptr<Replica>>() : running->all();
  }
  // 0 until it belongs to a cluster.
  NodeId self() const { return host == nullptr ? 0 : context.identity.node; }
  std::string name_of(NodeId node) const {
    return node_name(host == nullptr ? 0 : context.identity.cluster, node);
  }

  const NodeContext& context;
  ShardClient& client;
  Publications& publications;
  // Set once, after the identity.
  std::atomic<Host*> host{nullptr};
  Readiness readiness{};
  mutable Cuts cuts{};
};

}  // namespace ashlar::cluster
