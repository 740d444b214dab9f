// When consumers last polled a stream without getting an entry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "base/hash.h"
#include "base/mutex.h"
#include "types/stream_group.h"

namespace ashlar::redis {

// Keeps these times in memory, so that an empty poll needs no commit. A time counts only as long as
// the consumer's stored time is the one that it followed. A full table starts again.
//
// Threads: any.
class PollTimes {
 public:
  void note(const StreamGroup& group, const Consumer& consumer, int64_t now_ms) {
    const uint64_t id = id_of(group, consumer);
    const Locked lock(mutex_);
    if (polls_.size() == kMaximumConsumers) polls_.clear();
    polls_[id] = {consumer.seen_ms, now_ms};
  }

  int64_t seen_ms(const StreamGroup& group, const Consumer& consumer) const {
    const uint64_t id = id_of(group, consumer);
    const Locked lock(mutex_);
    const auto poll = polls_.find(id);
    const bool is_current = poll != polls_.end() && poll->second.stored_ms == consumer.seen_ms;
    return is_current ? poll->second.polled_ms : consumer.seen_ms;
  }

 private:
  static constexpr std::size_t kMaximumConsumers = 65536;

  struct Poll {
    int64_t stored_ms = 0;
    int64_t polled_ms = 0;
  };

  static uint64_t id_of(const StreamGroup& group, const Consumer& consumer) {
    const Key key = group.stream().collection().key();
    return hash_key(key.name) + 3 * hash_key(group.name()) + 5 * hash_key(consumer.name) +
           static_cast<uint64_t>(key.database);
  }

  mutable Mutex mutex_;
  std::unordered_map<uint64_t, Poll> polls_ ASHLAR_GUARDED_BY(mutex_);
};

// That of this process.
inline PollTimes& poll_times() {
  static PollTimes times;
  return times;
}

}  // namespace ashlar::redis
