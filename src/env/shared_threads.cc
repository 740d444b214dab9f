#include "env/shared_threads.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "env/env.h"
#include "env/lane_priority.h"
#include "env/process_wide.h"
#include "env/serial_queue.h"
#include "env/thread_scheduling.h"

namespace ashlar {
namespace {

constexpr std::size_t kSharedReadThreads = 32;
// Enough to sync the WALs of hundreds of databases within kLogFlushMilliseconds.
constexpr std::size_t kProcessStorageConcurrency = 16;
constexpr std::size_t kBackgroundConcurrency = 2;

WorkerPool* pool_of(SharedThreads* threads, Lane lane) {
  return gives_way(lane) ? &threads->background : &threads->storage;
}

class PooledExecutor final : public Executor {
 public:
  template <typename Threads>
  explicit PooledExecutor(Threads* threads, std::shared_ptr<SharedThreads> owned = nullptr)
      : owned_(std::move(owned)) {
    for (int lane = 0; lane < kLaneCount; ++lane)
      lanes_.emplace_back(pool_of(threads, static_cast<Lane>(lane)));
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
//
// Flushes and compactions have pools of their own, so that those of one database stay on one
// thread. The allocator keeps freed memory for each thread, which would double the peak.
struct ProcessThreads : SharedThreads {
  ProcessThreads() : SharedThreads(kProcessStorageConcurrency) {
    for (WorkerPool* pool : {&storage, &background, &flushes, &compactions})
      pool->start_first_thread();
  }

  WorkerPool flushes{&timers,
                     {.thread_name = "ashlar-flush", .concurrency = kProcessStorageConcurrency}};
  WorkerPool compactions{&timers,
                         {.thread_name = "ashlar-merge",
                          .concurrency = kBackgroundConcurrency,
                          .niceness = kNiceness}};
};

WorkerPool* pool_of(ProcessThreads* threads, Lane lane) {
  if (lane == Lane::kFlush) return &threads->flushes;
  if (lane == Lane::kCompaction) return &threads->compactions;
  return pool_of(static_cast<SharedThreads*>(threads), lane);
}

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
  return process_wide<ProcessThreads>(has_low_priority());
}

std::unique_ptr<Executor> new_process_executor() {
  const std::shared_ptr<ProcessThreads> threads = process_wide<ProcessThreads>(has_low_priority());
  return std::make_unique<PooledExecutor>(threads.get(), threads);
}

}  // namespace ashlar
