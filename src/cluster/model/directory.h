// Collects the node table and the nodes' reports into a Topology.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "cluster/model/topology.h"

namespace ashlar::cluster {

// Threads: any.
class Directory {
 public:
  // A node that is silent for so long counts as dead.
  static constexpr uint64_t kSilenceNs = 1'500'000'000;

  // `changed` is called after each new topology, without a lock. `now_ns` is a monotonic clock;
  // by default the real one.
  explicit Directory(std::function<void()> changed, std::function<uint64_t()> now_ns = {});

  std::shared_ptr<const Topology> topology() const;
  uint64_t version() const { return version_; }
  // The cluster's format version: every node and every shard has at least this one.
  uint64_t format_version() const { return format_version_; }
  // A topology with the newest progress in its reports.
  Topology with_progress() const;

  void set_table(const NodeTable& table);
  // Notes that this process has joined the cluster as that node. Call it before set_table().
  void note_own_join(NodeId id) { newcomer_ = id; }
  // Notes a node's handshake, whose address and zone override the table's. kBusy while the node is
  // alive at another address, as when a copy of its folder was started.
  Status learn_node(NodeId id, const net::Address& address, const replication::Versions& versions,
                    const NodeProfile& profile = {});
  // Notes where a third node reaches this one. The address counts until the node's own handshake.
  void learn_address(NodeId id, const net::Address& address);
  // Notes the outcome of an attempt to connect to the node.
  void note_reachable(NodeId id, bool is_reachable);
  // Notes the format record of the meta group. The version never goes down.
  void learn_format_version(uint64_t version);
  void take_report(NodeId id, NodeReport report);
  // Its connection has ended.
  void note_silence(NodeId id);
  // To be called often: finds the nodes that have been silent for too long.
  void check_silence();

 private:
  // Calls change(), and builds a new topology if that returns true.
  template <typename Change>
  void update(const Change& change);
  Topology build() const ASHLAR_REQUIRES(mutex_);
  void publish() ASHLAR_REQUIRES(mutex_);
  // Sets one of the flags that NodeView::is_up() reads. Returns whether that is a change.
  bool set_flag(NodeView* node, bool NodeView::* flag, bool value) const;

  const std::function<void()> changed_;
  const std::function<uint64_t()> now_ns_;
  std::atomic<uint64_t> version_{0};
  std::atomic<uint64_t> format_version_{kBaselineFormat};  // written under mutex_
  std::atomic<NodeId> newcomer_{0};
  mutable Mutex mutex_;
  std::map<NodeId, NodeView> nodes_ ASHLAR_GUARDED_BY(mutex_);  // with the table's entries
  std::map<NodeId, uint64_t> heard_ns_ ASHLAR_GUARDED_BY(mutex_);
  std::map<NodeId, net::Address> learned_addresses_ ASHLAR_GUARDED_BY(mutex_);
  int least_shards_ ASHLAR_GUARDED_BY(mutex_) = 1;
  std::size_t replicas_ ASHLAR_GUARDED_BY(mutex_) = kReplicasPerShard;
  std::shared_ptr<const Topology> topology_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
