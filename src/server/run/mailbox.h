// How other threads reach an event loop's clients.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "server/run/client.h"

namespace ashlar::redis {

// A published message for the subscribers of one channel or pattern.
struct Delivery {
  SubscriptionKind kind = kChannel;
  std::string topic;
  // Without its first byte, in which alone RESP2 and RESP3 differ.
  std::string frame;
  std::size_t receivers = 0;
  bool is_for_gateway = false;
};

struct Notice {
  enum class Kind : unsigned char {
    kReturned,  // the event loop holds the client again
    kWaiting,   // the writer keeps the client; `replies` are those so far
    kServing,   // a batch serves the waiting client, so more replies may come
    kMessage,
    kMonitorLines,  // in `replies`
    kPush,          // of tracking; `replies` is the RESP3 frame
    kRedirected,    // another client's invalidation; `replies` has its keys in RESP3
  };

  uint64_t client_id = 0;
  Kind kind = Kind::kReturned;
  std::string replies{};
  std::shared_ptr<const Delivery> delivery{};
  const Client* part = nullptr;  // of a split pipeline, which returns in place of the client
  // Of kWaiting, from the client's Wait.
  uint64_t timeout_ms = 0;
  std::string memo{};
};

inline Notice return_notice(const Client& client) {
  return {.client_id = client.id, .part = client.is_part ? &client : nullptr};
}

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

// Its event loop decides anew where the next request runs.
inline void return_to_loop(Client& client) {
  client.destination = Place::kLoop;
  client.home->put(return_notice(client));
  client.home->ring();
}

}  // namespace ashlar::redis
