// Validation of a commit under the commit lock.
#pragma once

#include "db/write/commit.h"
#include "db/write/latest_state.h"

namespace ashlar {

// Looks at the newest state at the moment of a commit: no other commit can come between what it
// sees and what is written.
class CommitGate {
 public:
  virtual ~CommitGate() = default;
  // May fill the commit, or clear it: then nothing is written. Called again if others committed
  // meanwhile; what it fills in must then be made anew. An error ends the commit, and nothing is
  // written.
  virtual Status pass(const LatestState& latest, Commit* commit) = 0;
  // Called under the commit lock once the commit is in log and memtable, before any later one, and
  // before anybody sees it.
  virtual void committed(SequenceNumber) {}
};

}  // namespace ashlar
