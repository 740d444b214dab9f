#include "cluster/span/cuts.h"

#include <utility>

#include "base/try.h"

namespace ashlar::cluster {
namespace {

// A cut is abandoned when it has paused a shard's writes for so long. Each attempt doubles that.
constexpr uint64_t kFirstPauseLimitMs = 50;
constexpr uint64_t kLongestRestNs = 20'000'000;

Result<std::shared_ptr<const Cut>> take_cut(Patience& patience) {
  Coordinator& coordinator = patience.coordinator();
  for (uint64_t limit_ms = kFirstPauseLimitMs;; limit_ms = std::min<uint64_t>(2 * limit_ms, 2000)) {
    ASHLAR_TRY_ASSIGN(std::unique_ptr<Span> span, raise_barrier(patience));
    auto cut = std::make_shared<Cut>();
    const auto pin = [&](TakeResponses done) { span->pin(limit_ms, cut.get(), std::move(done)); };
    const auto confirm = [&](TakeResponses done) { span->commit({}, 0, std::move(done)); };
    if (wait_for(coordinator, pin).ok() && wait_for(coordinator, confirm).ok()) {
      ++coordinator.counters.cuts;
      return std::shared_ptr<const Cut>(std::move(cut));
    }
    span.reset();
    if (!patience.try_again(Outcome::kLost)) return Patience::failure(Outcome::kLost);
  }
}

}  // namespace

Result<std::unique_ptr<Span>> raise_barrier(Patience& patience, int slot) {
  for (bool in_order = false;; in_order = true) {
    std::unique_ptr<Span> span = patience.new_span(LockMode::kBarrier);
    ByShard<Request> requests = span->locks_of_all_shards();
    if (slot >= 0 && span->topology()->is_complete())
      std::erase_if(requests, [&](const auto& each) { return each.first != span->shard_of(slot); });
    const auto lock = [&](TakeResponses done) {
      span->lock(std::move(requests), in_order, std::move(done));
    };
    const Outcome outcome = wait_for(patience.coordinator(), lock).worst.outcome;
    if (outcome == Outcome::kOk) return span;
    const std::optional<Span::Blocker> blocker = span->blocker();
    span.reset();
    if (!patience.try_again(outcome, blocker)) return Patience::failure(outcome);
  }
}

void Cuts::lead(const std::shared_ptr<Round>& round, Patience& patience) {
  const Coordinator& coordinator = patience.coordinator();
  UniqueLock lock(mutex_);
  const std::shared_ptr<Signal> earlier = last_ended_;
  lock.unlock();
  const bool may_begin =
      earlier == nullptr || earlier->wait_until(patience.deadline_ns(), WaitKind::kRoundTrip);
  coordinator.new_signal()->wait_until(rest_until_ns_, WaitKind::kWithMemory);
  lock.lock();
  next_.reset();
  if (may_begin) last_ended_ = round->ended;
  lock.unlock();
  if (may_begin) {
    const uint64_t begun_ns = coordinator.now_ns();
    round->cut = take_cut(patience);
    const uint64_t ended_ns = coordinator.now_ns();
    rest_until_ns_ = ended_ns + std::min(kLongestRestNs, ended_ns - begun_ns);
  }
  round->ended->set();
}

// A round fails at the deadline of its first caller. The others then begin a new one.
Result<std::shared_ptr<const Cut>> Cuts::take(Patience patience) {
  const Coordinator& coordinator = patience.coordinator();
  do {
    UniqueLock lock(mutex_);
    const bool is_first = next_ == nullptr;
    if (is_first) next_ = std::make_shared<Round>(Round{coordinator.new_signal()});
    const std::shared_ptr<Round> round = next_;
    lock.unlock();
    if (is_first) lead(round, patience);
    if (round->ended->wait_until(patience.deadline_ns(), WaitKind::kRoundTrip) && round->cut.ok())
      return round->cut;
  } while (patience.try_again(Outcome::kBusy));
  return Patience::failure(coordinator.topology()->has_all_leaders() ? Outcome::kBusy
                                                                     : Outcome::kLost);
}

}  // namespace ashlar::cluster
