#include "cluster/link/request_pool.h"

#include <thread>
#include <utility>

#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumRequestThreads = 4096;
constexpr uint64_t kLateAnswerNs = 25'000'000;
// The running tasks may be waiting for something that a resuming one holds, such as a Lua state.
constexpr std::chrono::seconds kResumeTimeout{1};

constinit thread_local RequestPool* pool_of_thread = nullptr;

}  // namespace

RequestPool::Pause::Pause() : pool_(std::exchange(pool_of_thread, nullptr)) {
  if (pool_ == nullptr) return;
  const Locked lock(pool_->mutex_);
  --pool_->running_;
  ++pool_->paused_;
  pool_->fill_places();
}

RequestPool::Pause::~Pause() {
  pool_of_thread = pool_;
  if (pool_ == nullptr) return;
  UniqueLock lock(pool_->mutex_);
  ++pool_->resuming_;
  pool_->place_freed_.wait_for(lock.native(), kResumeTimeout, [this]() ASHLAR_UNCHECKED_LOCKING {
    return pool_->running_ < pool_->places_;
  });
  --pool_->resuming_;
  --pool_->paused_;
  ++pool_->running_;
  pool_->fill_places();
}

RequestPool::RequestPool(TimerThread* timers, const char* thread_name, std::size_t places)
    : places_(places),
      threads_(timers, {thread_name, kMaximumRequestThreads, kMaximumRequestThreads}) {}

void RequestPool::submit(std::function<void()> task) {
  const Locked lock(mutex_);
  queue_.push_back(std::move(task));
  fill_places();
}

void RequestPool::fill_places() {
  if (resuming_ > 0 && running_ < places_) place_freed_.notify_one();
  while (!queue_.empty() && running_ + resuming_ < places_ &&
         running_ + paused_ < kMaximumRequestThreads) {
    ++running_;
    threads_.submit([this, task = std::move(queue_.front())]() mutable { work(std::move(task)); });
    queue_.pop_front();
  }
}

void RequestPool::work(std::function<void()> task) {
  pool_of_thread = this;
  std::exchange(task, nullptr)();
  const Locked lock(mutex_);
  --running_;
  fill_places();
}

void ThreadSignal::set() {
  const Locked lock(mutex_);
  is_set_ = true;
  changed_.notify_all();
}

bool ThreadSignal::block_until(uint64_t deadline_ns) {
  UniqueLock lock(mutex_);
  for (uint64_t now_ns = redis::steady_ns(); !is_set_ && now_ns < deadline_ns;
       now_ns = redis::steady_ns())
    changed_.wait_for(lock.native(),
                      std::chrono::nanoseconds(std::min(deadline_ns - now_ns, kRequestTimeoutNs)));
  return is_set_;
}

bool ThreadSignal::wait_until(uint64_t deadline_ns, WaitKind kind) {
  if (kind == WaitKind::kWithMemory) return block_until(deadline_ns);
  if (kind == WaitKind::kRoundTrip &&
      block_until(std::min(deadline_ns, redis::steady_ns() + kLateAnswerNs)))
    return true;
  const RequestPool::Pause pause;
  return block_until(deadline_ns);
}

void pause_request(std::chrono::nanoseconds time) {
  const RequestPool::Pause pause;
  std::this_thread::sleep_for(time);
}

}  // namespace ashlar::cluster
