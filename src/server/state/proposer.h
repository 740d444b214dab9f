// How a shard's writer commits through Raft without blocking a thread.
#pragma once

#include <functional>

#include "ashlar/status.h"

namespace ashlar {
class Commit;
class CommitGate;
}  // namespace ashlar

namespace ashlar::redis {

// The writer has at most one call outstanding, and holds the commit turn until its `done` is
// called.
//
// Threads: any. `done` may be called on any thread, even before the call returns, but with no lock
//          held: it may run the writer's next batch, which calls the proposer again.
class Proposer {
 public:
  using Done = std::function<void(Status)>;

  virtual ~Proposer() = default;
  // Validates and copies the commit. After an error nothing was proposed, and `done` is not called.
  // Otherwise `done` is called once: with ok when the commit has been applied on this node, or with
  // TRYAGAIN or UNCERTAIN.
  virtual Status propose(CommitGate* gate, Commit* commit, Done done) = 0;
  // Calls `done` once: with ok when a quorum has confirmed that this node leads, or with TRYAGAIN.
  virtual void confirm(Done done) = 0;
};

}  // namespace ashlar::redis
