// Clients that append to lists and take leases, and the judgement of what they saw.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "cluster_sim/process.h"
#include "support/history_checker.h"

namespace ashlar::cluster_sim {

// A request goes to any node that believes that it leads the shard, across all partitions. It is a
// transaction on a few lists of that shard. A write also sets a lease, a key that expires. With
// `spans`, half of the requests are transactions or queries across shards, on any node.
//
// Threads: the world's.
class Workload {
 public:
  Workload(Cluster* cluster, bool spans);

  // For a run in which a majority of the clocks may be wrong: only later leases are checked.
  void distrust_leases_before(uint64_t time) { trusted_from_ = time; }
  void stop() { is_stopped_ = true; }
  // One more transaction or query across shards.
  void send_span();
  // Writes to every list and then reads it. Returns whether all of that has succeeded.
  bool finish(uint64_t timeout);
  // Fails the run unless the history is strictly serializable and has every acknowledged write.
  void check_history();
  // The longest time that a request across shards has taken, or has been open.
  uint64_t longest_span() const;

 private:
  enum class Fate : unsigned char { kUnknown, kDone, kRefused };
  struct Request {
    uint32_t list = 0;  // by which it is routed
    bool writes = false;
    Fate fate = Fate::kUnknown;
    ObservedTransaction observed{};
    uint64_t lease_time = 0;
    std::string lease_key{};
    bool spans = false;
  };

  void send_next();
  Request& send(uint32_t list, bool writes);
  void serve(Process& process, GroupId group, Request& request);
  void read(Process& process, GroupId group, Request& request);
  Status check_locks(const Replica& replica, const Request& request, SequenceNumber snapshot) const;
  Status execute(const Replica& replica, TransactionState& transaction, Request& request);
  Status access(TransactionState& transaction, uint32_t list, bool appends, Request& request);
  Status take_lease(TransactionState& transaction, Request& request);
  void check_leases(TransactionState& transaction, const Request& reader);
  void answer(NodeId node, Request& request, const Status& outcome);

  Cluster& cluster_;
  World& world_;
  const bool spans_;
  std::deque<Request> requests_;
  uint64_t last_value_ = 0;
  uint64_t trusted_from_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ashlar::cluster_sim
