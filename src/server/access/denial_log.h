// The recent refusals, for ACL LOG.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "base/mutex.h"

namespace ashlar::redis {

// Threads: any.
class DenialLog {
 public:
  struct Entry {
    std::string_view reason;  // a constant, as is the context
    std::string_view context;
    std::string object;
    std::string user;
    std::string client;  // its line of CLIENT LIST
    uint64_t time_ns = 0;
    uint64_t count = 1;
    // These are set by add(). The times count from the Unix epoch.
    int64_t id = 0;
    int64_t created_ms = 0;
    int64_t updated_ms = 0;
  };

  // A repetition of a recent entry replaces it, and adds to its count.
  void add(Entry entry, std::size_t maximum_length);
  // Newest first.
  std::deque<Entry> entries() const;
  void clear();
  // Since the start; clear() leaves them.
  uint64_t count(std::string_view reason) const;
  uint64_t failed_logins() const { return count("auth"); }
  uint64_t denied_commands() const { return count("command") + count("key") + count("channel"); }

 private:
  mutable Mutex mutex_;
  std::map<std::string_view, uint64_t> counts_ ASHLAR_GUARDED_BY(mutex_);
  std::deque<Entry> entries_ ASHLAR_GUARDED_BY(mutex_);
  int64_t next_id_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::redis
