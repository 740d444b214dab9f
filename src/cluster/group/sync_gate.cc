#include "cluster/group/sync_gate.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/mutants.h"

namespace ashlar::cluster {

void SyncGate::note_overwrite(uint64_t index) {
  durable_index_ = std::min(durable_index_, index - 1);
  for (Unsynced& batch : unsynced_) batch.last_index = std::min(batch.last_index, index - 1);
}

void SyncGate::note_staged(uint64_t number, uint64_t last_index, bool changes_vote) {
  if (unsynced_.empty() || unsynced_.back().number != number) unsynced_.push_back({number});
  unsynced_.back().last_index = last_index;
  unsynced_.back().changes_vote |= changes_vote;
}

// [RAFT-7]
void SyncGate::note_commit(uint64_t index) {
  if (index <= durable_index_) commit_ = std::max(commit_, index);
  for (Unsynced& batch : unsynced_) {
    if (index <= batch.last_index) batch.commit = index;
  }
}

bool SyncGate::has_unsynced_vote() const {
  return std::ranges::any_of(unsynced_, &Unsynced::changes_vote);
}

// [RAFT-6]
bool SyncGate::hold(raft::OutgoingMessage* outgoing) {
  const bool acknowledges = outgoing->message.type == raft::MessageType::kAppendResponse &&
                            !ASHLAR_MUTANT("ack-before-sync");
  for (Unsynced& batch : std::views::reverse(unsynced_)) {
    if (!acknowledges && !batch.changes_vote) continue;
    batch.held.push_back(std::move(*outgoing));
    return true;
  }
  return false;
}

std::vector<raft::OutgoingMessage> SyncGate::release(uint64_t number) {
  std::vector<raft::OutgoingMessage> released;
  for (; !unsynced_.empty() && unsynced_.front().number <= number; unsynced_.pop_front()) {
    Unsynced& batch = unsynced_.front();
    durable_index_ = batch.last_index;
    commit_ = std::max(commit_, batch.commit);
    std::ranges::move(batch.held, std::back_inserter(released));
  }
  return released;
}

}  // namespace ashlar::cluster
