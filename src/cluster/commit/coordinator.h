// What the transactions that one node coordinates have in common.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/mutex.h"
#include "cluster/commit/messages.h"
#include "cluster/model/directory.h"

namespace ashlar::cluster {

// A shard's replica on one node.
struct Target {
  static Target leader_of(const ShardView& shard) {
    return {shard.leader, shard.group, shard.shape.slots};
  }

  NodeId node = 0;
  GroupId group = 0;
  SlotRange slots;
};

// Totals since the start.
struct TransactionCounters {
  // Of the transactions that this node coordinates.
  std::atomic<uint64_t> commits{0};
  std::atomic<uint64_t> conflicts{0};  // a watched or read key had changed
  std::atomic<uint64_t> restarts{0};
  std::atomic<uint64_t> cuts{0};
  std::atomic<uint64_t> forwarded{0};
  // Of the requests that run on this gateway.
  std::atomic<uint64_t> queued{0};  // at present
  std::atomic<uint64_t> queue_wait_ns{0};
  std::atomic<uint64_t> batched{0};
  std::atomic<uint64_t> dropped{0};
  std::atomic<uint64_t> refused{0};
  // On the shards that it leads.
  std::atomic<uint64_t> lock_waits{0};
  std::atomic<uint64_t> lock_wait_ns{0};
  std::atomic<uint64_t> lock_timeouts{0};
};

// It has no thread, socket or clock of its own.
//
// Threads: any.
class Coordinator {
 public:
  // A branch, watch or snapshot on a shard. It is renewed while this lives, and released after.
  class Lease {
   public:
    // The release of one that `holds_locks` is sent at once.
    Lease(Coordinator* coordinator, const Target& at, Token given, bool holds_locks);
    ~Lease();
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    // The shard needs no release.
    void forget() { is_forgotten_ = true; }

    const Target target;
    const Token token;

   private:
    Coordinator& coordinator_;
    const bool holds_locks_;
    bool is_forgotten_ = false;
  };

  Coordinator(Messenger* messenger, const Directory* directory)
      : messenger_(*messenger), directory_(*directory) {}

  std::shared_ptr<const Topology> topology() const { return directory_.topology(); }
  uint64_t now_ns() const { return messenger_.now_ns(); }
  std::shared_ptr<Signal> new_signal() const { return messenger_.new_signal(); }
  // As Messenger::call(). The outcome is kLost if no leader is known.
  void call(const Target& target, Request request, Respond respond) const;
  void call_leader(int slot, Request request, Respond respond) const;
  // Every 100 ms.
  void tick();

  TransactionCounters counters;

 private:
  struct Leases {
    Target target;
    std::set<Token> held{};
    std::vector<Token> released{};
  };
  using TargetKey = std::tuple<NodeId, GroupId, int>;

  Leases& leases_at(const Target& target) ASHLAR_REQUIRES(mutex_);

  Messenger& messenger_;
  const Directory& directory_;
  Mutex mutex_;
  std::map<TargetKey, Leases> leases_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t ticks_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::cluster
