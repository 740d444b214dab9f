// Snapshots of all shards at one moment.
#pragma once

#include <memory>

#include "base/mutex.h"
#include "cluster/span/waiting.h"

namespace ashlar::cluster {

// Closes shards to transactions across shards, once those that hold locks there have ended. With a
// `slot` it closes only that slot's shard.
Result<std::unique_ptr<Span>> raise_barrier(Patience& patience, int slot = -1);

// Takes the cuts of one node. Callers that wait at the same time share one. After a cut the shards
// are left alone for as long as it took, up to 20 ms.
//
// Threads: any that may wait.
class Cuts {
 public:
  // One that has all commits that were acknowledged before the call.
  Result<std::shared_ptr<const Cut>> take(Patience patience);

 private:
  struct Round {
    std::shared_ptr<Signal> ended;
    // Once it has ended.
    Result<std::shared_ptr<const Cut>> cut = Patience::failure(Outcome::kBusy);
  };

  void lead(const std::shared_ptr<Round>& round, Patience& patience);

  Mutex mutex_;
  std::shared_ptr<Round> next_ ASHLAR_GUARDED_BY(mutex_);         // that has not begun
  std::shared_ptr<Signal> last_ended_ ASHLAR_GUARDED_BY(mutex_);  // of the last one that has
  std::atomic<uint64_t> rest_until_ns_{0};
};

}  // namespace ashlar::cluster
