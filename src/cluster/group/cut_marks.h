// Holds back a leader's commits between the mark and the seal of a cut (cluster/span/cuts.h).
#pragma once

#include <map>
#include <vector>

#include "cluster/group/replica.h"

namespace ashlar::cluster {

// Entries are proposed and replicated meanwhile, which hides much of the wait. Holding back only
// makes a seal likely to succeed; safety rests on Participant::check_mark().
//
// Threads: the state machine's.
class CutMarks {
 public:
  explicit CutMarks(Replica* replica) : replica_(*replica) {}

  // A kMark or a kSeal. advance() must follow.
  void take(Request request, Respond respond, uint64_t now_ns);
  // Returns until when no entry may be applied; 0 if one may now.
  uint64_t advance(uint64_t now_ns, bool is_applying, bool has_unapplied);

 private:
  Replica& replica_;
  std::vector<std::pair<Request, Respond>> arrived_;
  std::map<Token, uint64_t> ends_ns_;  // of the open marks, by snapshot
  uint64_t held_since_ns_ = 0;         // 0: no entry waits
};

}  // namespace ashlar::cluster
