// How other threads reach an event loop's clients.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "commands/core/effects.h"

namespace ashlar::redis {

struct Notice {
  enum class Kind : unsigned char {
    kReturned,  // the event loop holds the client again
    kWaiting,   // the writer keeps the client; `text` has its replies so far
    kMessage,   // published on a channel that it subscribes to
    kMatch,     // the same for the pattern in `text`
  };

  uint64_t client_id = 0;
  Kind kind = Kind::kReturned;
  std::string text{};
  std::shared_ptr<const Message> message{};
};

// Threads: any puts and rings; the event loop takes.
class Mailbox {
 public:
  // `wake` makes the event loop call take() soon.
  explicit Mailbox(std::function<void()> wake) : wake_(std::move(wake)) {}

  // The loop may not notice until ring(), which is needed once for many.
  void put(Notice notice) {
    const Locked lock(mutex_);
    notices_.push_back(std::move(notice));
  }
  void ring() {
    {
      const Locked lock(mutex_);
      if (notices_.empty() || std::exchange(has_rung_, true)) return;
    }
    wake_();
  }
  // In the order in which they were put. `notices` is empty, and its capacity is reused.
  void take(std::vector<Notice>* notices) {
    const Locked lock(mutex_);
    notices->swap(notices_);
    has_rung_ = false;
  }

 private:
  const std::function<void()> wake_;
  Mutex mutex_;
  std::vector<Notice> notices_ ASHLAR_GUARDED_BY(mutex_);
  bool has_rung_ ASHLAR_GUARDED_BY(mutex_) = false;
};

}  // namespace ashlar::redis
