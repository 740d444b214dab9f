// Where the commits of a database go that does not decide on them by itself.
#pragma once

#include "db/write/commit_gate.h"

namespace ashlar {

// A replica's relay refuses them, and a cluster's proposes them to the other nodes.
class CommitRelay {
 public:
  virtual ~CommitRelay() = default;
  // In place of Engine::write_through(). Huge values are in the commit itself.
  virtual Status commit(CommitGate* gate, Commit* commit) = 0;
};

}  // namespace ashlar
