#include "cluster/span/waiting.h"

#include <utility>

#include "commands/core/errors.h"

namespace ashlar::cluster {

Responses wait_for(const Coordinator& coordinator, const std::function<void(TakeResponses)>& begin,
                   WaitKind kind) {
  const auto result = std::make_shared<Responses>();
  const std::shared_ptr<Signal> answered = coordinator.new_signal();
  begin([result, answered](Responses responses) {
    *result = std::move(responses);
    answered->set();
  });
  answered->wait_until(UINT64_MAX, kind);  // each call has its timeout
  return std::move(*result);
}

Responses ask_shards(const Coordinator& coordinator, ShardCalls calls, WaitKind kind) {
  return wait_for(
      coordinator,
      [&](TakeResponses done) { call_shards(coordinator, std::move(calls), std::move(done)); },
      kind);
}

Status snapshot_is_lost() {
  return redis::command_error(
      "TXABORTED the node with a shard's snapshot has failed, or the shard was split or moved; run "
      "the transaction again");
}

Patience::Patience(Coordinator* coordinator, std::function<bool()> is_cancelled,
                   uint64_t deadline_ns)
    : coordinator_(*coordinator),
      is_cancelled_(std::move(is_cancelled)),
      begun_ns_(coordinator->now_ns()),
      deadline_ns_(deadline_ns != 0 ? deadline_ns : begun_ns_ + kRequestTimeoutNs) {}

std::unique_ptr<Span> Patience::new_span(LockMode mode, bool commits_alone) const {
  return std::make_unique<Span>(&coordinator_, mode,
                                Span::Options{old_branch_ms_, deadline_ns_, commits_alone});
}

bool Patience::has_time() const {
  return coordinator_.now_ns() < deadline_ns_ && !(is_cancelled_ && is_cancelled_());
}

// [2PC-7]
void Patience::await_end(const Span::Blocker& blocker) {
  Outcome outcome = Outcome::kBusy;
  while (outcome == Outcome::kBusy && has_time()) {
    const Request request = blocker.await_request(time_left_ns());
    outcome = ask_shards(coordinator_, {{blocker.target, request}}, WaitKind::kLong).worst.outcome;
  }
  if (outcome == Outcome::kOk) old_branch_ms_ *= 2;
}

bool Patience::try_again(Outcome outcome, const std::optional<Span::Blocker>& blocker) {
  if (outcome != Outcome::kBusy) {
    const uint64_t now_ns = coordinator_.now_ns();
    coordinator_.new_signal()->wait_until(
        std::min(deadline_ns_, now_ns + retry_pause_ns(now_ns - begun_ns_)), WaitKind::kLong);
  } else if (blocker) {
    await_end(*blocker);
  }
  return has_time();
}

Status Patience::failure(Outcome outcome) {
  return outcome == Outcome::kBusy
             ? redis::try_again("other transactions have held the keys for too long")
             : redis::command_error("CLUSTERDOWN The cluster is down");
}

}  // namespace ashlar::cluster
