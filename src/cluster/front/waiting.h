// The steps of transactions across shards, for a thread that may wait for them.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/mutex.h"
#include "cluster/commit/span.h"

namespace ashlar::cluster {

Responses wait_for(const std::function<void(TakeResponses)>& begin);

// TXABORTED.
Status snapshot_is_lost();

// The attempts at one request. A change of leader takes a few seconds.
class Patience {
 public:
  static constexpr uint64_t kLimitNs = 15'000'000'000;

  // `is_cancelled` may be empty.
  explicit Patience(std::function<bool()> is_cancelled = {});

  // After an attempt with this outcome: false if it was the last. Waits unless that is kBusy.
  bool try_again(Outcome outcome) const;
  // For a request that has not run.
  static Status failure(Outcome outcome);

 private:
  const std::function<bool()> is_cancelled_;
  const uint64_t deadline_ns_;
};

// Closes shards to transactions across shards, once those that hold locks there have ended. With a
// `slot` it closes only that slot's shard.
Result<std::unique_ptr<Span>> raise_barrier(Coordinator& coordinator, const Patience& patience,
                                            int slot = -1);

// Takes the cuts of one node. Callers that wait at the same time share one. After a cut the shards
// are left alone for as long as it took, up to 20 ms.
//
// Threads: any that may wait.
class Cuts {
 public:
  explicit Cuts(Coordinator* coordinator) : coordinator_(*coordinator) {}

  // One that has all commits that were acknowledged before the call.
  Result<std::shared_ptr<const Cut>> take(const Patience& patience);

 private:
  struct Round {
    bool is_over = false;
    Result<std::shared_ptr<const Cut>> cut = std::shared_ptr<const Cut>();
  };

  Result<std::shared_ptr<const Cut>> take_alone(const Patience& patience);

  Coordinator& coordinator_;
  Mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<Round> next_ ASHLAR_GUARDED_BY(mutex_);  // that has not begun
  bool is_taking_ ASHLAR_GUARDED_BY(mutex_) = false;
  uint64_t rest_until_ns_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::cluster
