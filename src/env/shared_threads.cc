#include "env/shared_threads.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "env/env.h"
#include "env/lane_priority.h"
#include "env/process_wide.h"
#include "env/serial_queue.h"

namespace ashlar {
namespace {

constexpr std::size_t kSharedReadThreads = 32;
// Enough to sync the WALs of hundreds of databases within kLogFlushMilliseconds.
constexpr std::size_t kProcessStorageConcurrency = 16;
constexpr std::size_t kBackgroundConcurrency = 2;

class PooledExecutor final : public Executor {
 public:
  explicit PooledExecutor(SharedThreads* threads, std::shared_ptr<SharedThreads> owned = nullptr)
      : owned_(std::move(owned)) {
    for (int lane = 0; lane < kLaneCount; ++lane) {
      lanes_.emplace_back(gives_way(static_cast<Lane>(lane)) ? &threads->background
                                                             : &threads->storage);
    }
  }
  ~PooledExecutor() override { stop(); }

  void submit(Lane lane, std::function<void()> task) override {
    lanes_[static_cast<std::size_t>(lane)].submit(std::move(task));
  }
  void submit_after(Lane lane, std::chrono::milliseconds delay,
                    std::function<void()> task) override {
    lanes_[static_cast<std::size_t>(lane)].submit_after(delay, std::move(task));
  }
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
            const std::function<bool()>& ready) override {
    condition.wait(lock, ready);
  }
  void stop() override {
    for (SerialQueue& lane : lanes_) lane.request_stop();
    for (SerialQueue& lane : lanes_) lane.stop();
  }

 private:
  const std::shared_ptr<SharedThreads> owned_;
  std::deque<SerialQueue> lanes_;
};

// Starts its first threads at once, so that a lack of threads is an error of opening.
struct ProcessThreads : SharedThreads {
  ProcessThreads() : SharedThreads(kProcessStorageConcurrency) {
    storage.start_first_thread();
    background.start_first_thread();
  }
};

}  // namespace

SharedThreads::SharedThreads(std::size_t storage_concurrency)
    : reads(&timers, {.thread_name = "ashlar-read", .concurrency = kSharedReadThreads}),
      storage(&timers, {.thread_name = "ashlar-storage", .concurrency = storage_concurrency}),
      background(&timers, {.thread_name = "ashlar-merge",
                           .concurrency = kBackgroundConcurrency,
                           .niceness = kNiceness}),
      foreground(&timers, {.thread_name = "ashlar-writer",
                           .concurrency = std::max(4U, std::thread::hardware_concurrency())}) {}

std::unique_ptr<Executor> SharedThreads::new_executor() {
  return std::make_unique<PooledExecutor>(this);
}

std::shared_ptr<SharedThreads> process_threads() {
  return process_wide<ProcessThreads>();
}

std::unique_ptr<Executor> new_process_executor() {
  const std::shared_ptr<SharedThreads> threads = process_threads();
  return std::make_unique<PooledExecutor>(threads.get(), threads);
}

}  // namespace ashlar
