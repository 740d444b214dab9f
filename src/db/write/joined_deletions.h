// A shorter form of a large deletion, for a disk that has no room for it.
#pragma once

#include <deque>
#include <string>

#include "db/write/commit_gate.h"

namespace ashlar {

// Fills a commit with the effect of `original`, in which each long run of neighbouring deleted keys
// is one range deletion. `gate`, which may be null, passes `original` first.
//
// Ownership: both must outlive it, and it must outlive the filled commit.
class JoinedDeletions final : public CommitGate {
 public:
  JoinedDeletions(CommitGate* gate, Commit* original) : gate_(gate), original_(original) {}

  Status pass(const LatestState& latest, Commit* commit) override;
  void committed(SequenceNumber sequence) override {
    if (gate_ != nullptr) gate_->committed(sequence);
  }

 private:
  CommitGate* const gate_;
  Commit* const original_;
  std::deque<std::string> range_ends_;
};

}  // namespace ashlar
