// One attempt at a transaction across shards, as its coordinator drives it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/commit/coordinator.h"
#include "cluster/link/command_call.h"

namespace ashlar::cluster {

// By the shard's first slot.
template <typename Value>
using ByShard = std::map<int, Value>;

struct Responses {
  bool ok() const { return worst.outcome == Outcome::kOk; }

  Response worst;  // without rows
  ByShard<Response> of_shard;
};
using TakeResponses = std::function<void(Responses)>;

// Sends the requests at once, and calls `done` when all are answered.
void call_shards(const Coordinator& coordinator, std::vector<std::pair<Target, Request>> requests,
                 TakeResponses done);

// What the shards have read for one query of a transaction [QUERY-1].
struct QueryReads {
  // Also the limit for all queries of a transaction together.
  static constexpr std::size_t kMaximumBytes = std::size_t{512} << 10;

  // For each call to a shard. `trace` is from QueryTrace::encode(), or empty.
  void add(int shard, std::string_view trace);

  ByShard<std::vector<KeyRange>> ranges;
  std::set<int> untraced;  // on these shards the query's whole prefix counts as read
  std::size_t bytes = 0;
};

// A snapshot of all shards at one moment. It has no part of any transaction without the rest.
struct Cut {
  // `pinned` is the answer with which the shard has taken a snapshot.
  void add(Coordinator* coordinator, const Target& target, const Response& pinned);

  std::shared_ptr<const Topology> topology;
  ByShard<std::shared_ptr<Coordinator::Lease>> snapshots{};
  uint64_t now_ms = UINT64_MAX;  // the earliest of the shards'
  uint64_t sequence = 0;         // the sum of theirs
  bool has_unique_indexes = false;
  ByShard<Overlay> overlays{};
  QueryReads* reads = nullptr;  // of the one query that uses this copy; null if none are wanted
};

// It keeps to the topology that it began with. Destroying it aborts the transaction, unless that
// has committed.
//
// [2PC-6] It waits for the locks of a shard only if all that it holds are on lower shards, so there
//         is no deadlock. After kBusy the caller begins again with a new span, and `in_order`.
// [2PC-7] It neither holds locks nor stands in line while it waits for an old branch, or for a
//         shard without a leader. Otherwise it would pass that delay on to other keys.
// [2PC-8] If it writes, it keeps the locks of all keys until its decision, also on shards that it
//         has only read. So it takes effect at the moment when home applies the decision.
//
// Ownership: it must live until `done` is called.
// Threads:   one call at a time. `done` is called on any thread, maybe before the call returns.
class Span {
 public:
  struct Options {
    uint64_t old_branch_ms = 0;         // 0: no branch counts as old
    uint64_t deadline_ns = UINT64_MAX;  // for locking
    bool commits_alone = false;         // see Request::ends_with_key
  };
  // An old branch that it has met.
  struct Blocker {
    // Is answered with kOk when the branch has ended, and with kBusy after a while.
    Request await_request(uint64_t time_left_ns) const;

    Target target;
    Token branch = 0;
  };

  Span(Coordinator* coordinator, LockMode mode, const Options& options);
  Span(Coordinator* coordinator, LockMode mode) : Span(coordinator, mode, Options()) {}

  const Coordinator& coordinator() const { return coordinator_; }
  const std::optional<Blocker>& blocker() const { return blocker_; }
  // The topology must be complete.
  bool has_leaders(const ByShard<Request>& requests) const;

  const std::shared_ptr<const Topology>& topology() const { return topology_; }
  // The name of the slot's shard. The topology must be complete.
  int shard_of(int slot) const { return topology_->of_slot(slot)->shape.slots.first; }
  ByShard<Request> locks_of_all_shards() const;
  // Null if it has no branch there.
  const LockSet* locks_on(int shard) const;
  bool has_unique_indexes() const { return has_unique_indexes_; }

  // The requests need only their locks, and what is to be read or checked under them.
  void lock(ByShard<Request> requests, bool in_order, TakeResponses done);
  // On shards where it has branches.
  void call(ByShard<Request> requests, TakeResponses done) const;
  // On the shards where it has branches. A barrier pauses them until the commit, or for `limit_ms`
  // unless that is 0. The cut is valid once the commit has succeeded.
  void pin(uint64_t limit_ms, Cut* cut, TakeResponses done);
  // `home` is one of the shards in `operations`, unless there are none. The outcome is kUnknown
  // only if the transaction may have committed.
  void commit(ByShard<std::string> operations, int home, TakeResponses done);
  // Unlocks, and calls `woken` for each shard when one of its keys is written or it gives up.
  void await(const ByShard<std::vector<std::string>>& keys, bool ends_with_key,
             const std::function<void()>& woken);

 private:
  struct Part {
    std::unique_ptr<Coordinator::Lease> branch;
    LockSet locks;
  };

  void lock_some(ByShard<Request> requests, TakeResponses done);
  void lock_in_order(ByShard<Request> requests, Responses earlier, TakeResponses done);
  void decide(Request request, int home, TakeResponses done);

  Coordinator& coordinator_;
  const LockMode mode_;
  const Options options_;
  const std::shared_ptr<const Topology> topology_;
  ByShard<Part> parts_;
  std::optional<Blocker> blocker_;
  bool has_unique_indexes_ = false;
};

}  // namespace ashlar::cluster
