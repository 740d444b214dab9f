// The sorted sets of one database that wait for a rank index.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "types/key.h"

namespace ashlar::redis {

// A request may be lost. The next slow command repeats it.
//
// Threads: any.
class RankRequests {
 public:
  using Request = std::pair<int, std::string>;  // database and name

  void add(Key key) {
    const Locked lock(mutex_);
    Request request(key.database, key.name);
    if (!wake_ || queue_.size() == kMaximumRequests || std::ranges::count(queue_, request) > 0) {
      return;
    }
    queue_.push_back(std::move(request));
    wake_();
  }

  std::optional<Request> take() {
    const Locked lock(mutex_);
    if (queue_.empty()) return std::nullopt;
    Request request = std::move(queue_.front());
    queue_.pop_front();
    return request;
  }

  // `wake` is called once for each new request, with the lock held. Without it none is kept.
  void listen(std::function<void()> wake) {
    const Locked lock(mutex_);
    wake_ = std::move(wake);
    queue_.clear();
  }

 private:
  static constexpr std::size_t kMaximumRequests = 256;

  Mutex mutex_;
  std::deque<Request> queue_ ASHLAR_GUARDED_BY(mutex_);
  std::function<void()> wake_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
