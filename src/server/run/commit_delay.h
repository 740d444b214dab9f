// Decides whether a shard's next Raft entry waits briefly for more clients.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace ashlar::redis {

// Clients that write to one shard in a loop form two groups: one is in the Raft round while the
// other queues. Waiting for the group that was just answered halves the number of entries, and
// the rounds that a write waits for. If the clients do not come back, as when they spread
// their keys over many shards, waiting backs off exponentially. A lone client never waits.
//
// Threads: one at a time.
class CommitDelay {
 public:
  static constexpr uint64_t kMaximumDelayNs = 2'000'000;

  // `clients` counts those that the round has answered and those that are queued.
  void note_round(uint64_t begun_ns, uint64_t now_ns, std::size_t clients) {
    const uint64_t round_ns = now_ns - begun_ns;
    if (skipped_rounds_ > 0) {
      --skipped_rounds_;
    } else {
      expected_ = clients;
      deadline_ns_ = now_ns + std::min(round_ns, kMaximumDelayNs);
    }
  }

  // Whether the queued clients are to wait, at most until deadline_ns().
  bool holds(std::size_t queued, uint64_t now_ns) {
    const bool waits = queued > 0 && queued < expected_ && now_ns < deadline_ns_;
    has_waited_ = has_waited_ || waits;
    return waits;
  }
  uint64_t deadline_ns() const { return deadline_ns_; }

  void note_batch(std::size_t clients) {
    const bool is_complete = clients >= std::exchange(expected_, 0);
    if (!std::exchange(has_waited_, false)) return;
    penalty_ = is_complete ? penalty_ * 3 / 4 : std::min(2 * penalty_ + 1, kMaximumPenalty);
    skipped_rounds_ = penalty_ / kPenaltyPerSkippedRound;
  }

 private:
  static constexpr unsigned kPenaltyPerSkippedRound = 8;
  static constexpr unsigned kMaximumPenalty = 32 * kPenaltyPerSkippedRound;

  std::size_t expected_ = 0;
  uint64_t deadline_ns_ = 0;
  bool has_waited_ = false;
  unsigned penalty_ = 0;
  unsigned skipped_rounds_ = 0;
};

}  // namespace ashlar::redis
