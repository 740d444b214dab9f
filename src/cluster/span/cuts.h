// Snapshots of all shards at one moment.
#pragma once

#include <memory>

#include "base/mutex.h"
#include "cluster/span/waiting.h"

namespace ashlar::cluster {

// Closes shards to transactions across shards, once those that hold locks there have ended. With a
// `slot` it closes only that slot's shard.
Result<std::unique_ptr<Span>> raise_barrier(Patience& patience, int slot = -1);

// Takes the cuts of one node. Each has all commits that were acknowledged before the call. Callers
// that wait at the same time share one. After a cut that has delayed writes, the node rests.
//
// A cut is taken behind a barrier, or with two messages to each leader (decisions/0081):
//
// [CUT-1] Each takes a snapshot at the *mark*. The *seal* is sent when all have done so, and checks
//         that the shard has applied nothing since, and has no other leader. So the snapshots are
//         the states of all shards at the moment when the seals were sent.
// [CUT-2] A prepared branch counts exactly if its decision is in home's snapshot.
// [CUT-3] That needs [2PC-8], which a coordinator promises by sending LockDetails. A lock without
//         them is refused as lost. Release 0.6.0 omits them until it has heard from the node.
//
// Threads: any that may wait.
class Cuts {
 public:
  using Taken = Result<std::shared_ptr<const Cut>>;

  // Has no overlays, so a change feed can start there. It waits for transactions across shards, and
  // pauses all writes.
  Taken take_drained(Patience patience) { return take(drained_, patience); }
  Taken take_for_reading(Patience patience) { return take(sealed_, patience); }
  // A transaction that reads an overlay conflicts with it. This cut has none of commits that were
  // acknowledged before the call.
  Taken take_for_writing(Patience patience);

 private:
  struct Round {
    std::shared_ptr<Signal> ended;
    Taken cut = Patience::failure(Outcome::kBusy);  // once it has ended
  };
  // Its pointers need the mutex.
  struct Line {
    std::shared_ptr<Round> next;         // that has not begun
    std::shared_ptr<Signal> last_ended;  // of the last one that has
    std::atomic<uint64_t> rest_until_ns{0};
  };

  Taken take(Line& line, Patience& patience);
  void lead(Line& line, const std::shared_ptr<Round>& round, Patience& patience);
  Taken drain(Patience& patience);
  Taken mark_and_seal(Patience& patience);

  Mutex mutex_;
  Line drained_;
  Line sealed_;
  std::atomic<uint64_t> marking_ms_{0};  // that the last sealed cut has taken
};

}  // namespace ashlar::cluster
