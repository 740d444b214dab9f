#include "cluster/front/waiting.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

#include "base/try.h"
#include "commands/core/errors.h"
#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kAttemptPause{20};
// A cut is abandoned when it has paused a shard's writes for so long. Each attempt doubles that.
constexpr uint64_t kFirstPauseLimitMs = 50;
constexpr uint64_t kLongestRestNs = 20'000'000;

}  // namespace

Responses wait_for(const std::function<void(TakeResponses)>& begin) {
  const auto promise = std::make_shared<std::promise<Responses>>();
  std::future<Responses> future = promise->get_future();
  begin([promise](Responses responses) { promise->set_value(std::move(responses)); });
  return future.get();
}

Status snapshot_is_lost() {
  return redis::command_error(
      "TXABORTED the node with a shard's snapshot has failed, or the shard was split or moved; run "
      "the transaction again");
}

Patience::Patience(std::function<bool()> is_cancelled)
    : is_cancelled_(std::move(is_cancelled)), deadline_ns_(redis::steady_ns() + kLimitNs) {}

bool Patience::try_again(Outcome outcome) const {
  if (outcome != Outcome::kBusy) std::this_thread::sleep_for(kAttemptPause);
  return redis::steady_ns() < deadline_ns_ && !(is_cancelled_ && is_cancelled_());
}

Status Patience::failure(Outcome outcome) {
  return outcome == Outcome::kBusy
             ? redis::try_again("other transactions have held the keys for too long")
             : redis::command_error("CLUSTERDOWN The cluster is down");
}

Result<std::unique_ptr<Span>> raise_barrier(Coordinator& coordinator, const Patience& patience,
                                            int slot) {
  for (bool in_order = false;; in_order = true) {
    auto span = std::make_unique<Span>(&coordinator, LockMode::kBarrier);
    ByShard<Request> requests = span->locks_of_all_shards();
    if (slot >= 0 && span->topology()->is_complete())
      std::erase_if(requests, [&](const auto& each) { return each.first != span->shard_of(slot); });
    const Outcome outcome = wait_for([&](TakeResponses done) {
                              span->lock(std::move(requests), in_order, std::move(done));
                            }).worst.outcome;
    if (outcome == Outcome::kOk) return span;
    span.reset();
    if (!patience.try_again(outcome)) return Patience::failure(outcome);
  }
}

Result<std::shared_ptr<const Cut>> Cuts::take_alone(const Patience& patience) {
  for (uint64_t limit_ms = kFirstPauseLimitMs;; limit_ms = std::min<uint64_t>(2 * limit_ms, 2000)) {
    ASHLAR_TRY_ASSIGN(std::unique_ptr<Span> span, raise_barrier(coordinator_, patience));
    auto cut = std::make_shared<Cut>();
    if (wait_for([&](TakeResponses done) {
          span->pin(limit_ms, cut.get(), std::move(done));
        }).ok() &&
        wait_for([&](TakeResponses done) { span->commit({}, 0, std::move(done)); }).ok()) {
      ++coordinator_.counters.cuts;
      return std::shared_ptr<const Cut>(std::move(cut));
    }
    span.reset();
    if (!patience.try_again(Outcome::kLost)) return Patience::failure(Outcome::kLost);
  }
}

Result<std::shared_ptr<const Cut>> Cuts::take(const Patience& patience) {
  UniqueLock lock(mutex_);
  if (const std::shared_ptr<Round> joined = next_) {
    changed_.wait(lock.native(), [&] { return joined->is_over; });
    return joined->cut;
  }
  const auto round = next_ = std::make_shared<Round>();
  changed_.wait(lock.native(), [this]() ASHLAR_REQUIRES(mutex_) { return !is_taking_; });
  const uint64_t rest_ns = rest_until_ns_ - std::min(rest_until_ns_, redis::steady_ns());
  changed_.wait_for(lock.native(), std::chrono::nanoseconds(rest_ns), [] { return false; });
  next_.reset();
  is_taking_ = true;
  lock.unlock();
  const uint64_t begun_ns = redis::steady_ns();
  Result<std::shared_ptr<const Cut>> cut = take_alone(patience);
  const uint64_t ended_ns = redis::steady_ns();
  lock.lock();
  *round = {true, cut};
  is_taking_ = false;
  rest_until_ns_ = ended_ns + std::min(kLongestRestNs, ended_ns - begun_ns);
  changed_.notify_all();
  return cut;
}

}  // namespace ashlar::cluster
