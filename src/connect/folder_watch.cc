#include "connect/folder_watch.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "base/background_thread.h"
#include "base/best_effort.h"
#include "env/process_wide.h"
#include "env/shared_threads.h"
#include "env/thread_scheduling.h"

namespace ashlar::sharing {

std::thread try_start_thread(std::function<void()> body) {
  try {
    return start_background_thread(std::move(body));
  } catch (const std::exception&) {
    return {};
  }
}

struct FolderWatch::Pool {
  const std::shared_ptr<SharedThreads> threads = process_threads();
  WorkerPool workers{&threads->timers, {.thread_name = "ashlar-watch"}};
};

FolderWatch::FolderWatch(std::function<Next()> look)
    : pool_(process_wide<Pool>(has_low_priority())),
      look_(std::move(look)),
      queue_(&pool_->workers),
      timer_(&pool_->threads->timers, [this] {
        if (!best_effort([this] { queue_.submit([this] { run(); }); })) schedule(Next::kSoon);
      }) {
  schedule(Next::kUsual);
}

FolderWatch::~FolderWatch() {
  timer_.stop();
  queue_.stop();
}

void FolderWatch::run() {
  Next next = Next::kSoon;
  best_effort([&] { next = look_(); });
  if (next != Next::kNever) schedule(next);
}

// All watches are due at the same moments, so that one wake-up serves them all.
void FolderWatch::schedule(Next next) {
  constexpr std::chrono::milliseconds kMinimumInterval{50};
  constexpr long kWatchesPerInterval = 20;
  constexpr long kMaximumIntervals = 20;
  constexpr std::chrono::seconds kRareInterval{5};
  if (next == Next::kRarely) return timer_.set(Timer::Clock::now() + kRareInterval);
  const long watches = next == Next::kSoon ? 1 : pool_.use_count();
  const auto interval =
      kMinimumInterval * std::clamp(watches / kWatchesPerInterval, 1L, kMaximumIntervals);
  const auto now = Timer::Clock::now();
  timer_.set(now + interval - now.time_since_epoch() % interval);
}

}  // namespace ashlar::sharing
