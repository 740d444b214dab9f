#include "base/fair_mutex.h"

#include <chrono>
#include <condition_variable>
#include <thread>
#include <utility>

namespace ashlar {
namespace {

constexpr int kTriesAwake = 32;
constexpr int kPausesBetweenTries = 16;
constexpr std::chrono::microseconds kSleepBetweenTries{50};
constexpr std::chrono::milliseconds kWaitBeforeClaim{1};

template <typename Mutex>
bool try_awake(Mutex* mutex) {
  for (int tries = 0; tries < kTriesAwake; ++tries) {
    if (mutex->try_lock()) return true;
    for (int i = 0; i < kPausesBetweenTries; ++i) pause_briefly();
  }
  return false;
}

}  // namespace

// Its constructor waits until all that came before it are gone.
class FairMutex::PlaceInLine {
 public:
  explicit PlaceInLine(FairMutex& line) : line_(line) {
    std::unique_lock lock(line_.line_mutex_);
    PlaceInLine* const before = std::exchange(line_.last_, this);
    if (before == nullptr) return;
    before->next_ = this;
    called_.wait(lock, [this] { return is_called_; });
  }
  ~PlaceInLine() {
    const std::lock_guard lock(line_.line_mutex_);
    if (next_ == nullptr) {
      line_.last_ = nullptr;
      return;
    }
    next_->is_called_ = true;
    next_->called_.notify_one();
  }
  PlaceInLine(const PlaceInLine&) = delete;
  PlaceInLine& operator=(const PlaceInLine&) = delete;

 private:
  FairMutex& line_;
  PlaceInLine* next_ = nullptr;
  std::condition_variable called_;
  bool is_called_ = false;
};

void FairMutex::wait_and_lock() {
  using Clock = std::chrono::steady_clock;
  if (try_awake(this)) return;
  const Clock::time_point claims_from = Clock::now() + kWaitBeforeClaim;
  const PlaceInLine first(*this);
  while (true) {
    if (Clock::now() >= claims_from) claimed_.store(true, std::memory_order_relaxed);
    if (try_awake(&mutex_)) break;
    std::this_thread::sleep_for(kSleepBetweenTries);
  }
  claimed_.store(false, std::memory_order_relaxed);
}

}  // namespace ashlar
