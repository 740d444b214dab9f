// The steps of transactions across shards, for a thread that may wait for them.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "cluster/commit/span.h"

namespace ashlar::cluster {

Responses wait_for(const Coordinator& coordinator, const std::function<void(TakeResponses)>& begin,
                   WaitKind kind = WaitKind::kRoundTrip);

using ShardCalls = std::vector<std::pair<Target, Request>>;
Responses ask_shards(const Coordinator& coordinator, ShardCalls calls,
                     WaitKind kind = WaitKind::kRoundTrip);

// TXABORTED.
Status snapshot_is_lost();

// The attempts at one request.
class Patience {
 public:
  // `is_cancelled` may be empty. A `deadline_ns` of 0 means kRequestTimeoutNs from now.
  explicit Patience(Coordinator* coordinator, std::function<bool()> is_cancelled = {},
                    uint64_t deadline_ns = 0);

  Coordinator& coordinator() const { return coordinator_; }
  uint64_t deadline_ns() const { return deadline_ns_; }
  uint64_t time_left_ns() const {
    return deadline_ns_ - std::min(deadline_ns_, coordinator_.now_ns());
  }
  void set_old_branch_ms(uint64_t age_ms) { old_branch_ms_ = age_ms; }
  std::unique_ptr<Span> new_span(LockMode mode, bool commits_alone = false) const;
  // After an attempt with this outcome, whose span has ended: false if it was the last. It waits
  // for the blocker, or else for a moment unless the outcome is kBusy.
  bool try_again(Outcome outcome, const std::optional<Span::Blocker>& blocker = {});
  // For a request that has not run.
  static Status failure(Outcome outcome);

 private:
  bool has_time() const;
  void await_end(const Span::Blocker& blocker);

  Coordinator& coordinator_;
  const std::function<bool()> is_cancelled_;
  const uint64_t begun_ns_;
  const uint64_t deadline_ns_;
  uint64_t old_branch_ms_ = kOldBranchMs;
};

}  // namespace ashlar::cluster
