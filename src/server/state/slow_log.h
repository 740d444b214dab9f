// The commands that took longest recently.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "commands/core/command.h"
#include "server/state/client_registry.h"

namespace ashlar::redis {

// Threads: any.
class SlowLog {
 public:
  struct Entry {
    uint64_t id = 0;
    uint64_t time_s = 0;
    uint64_t duration_us = 0;
    std::vector<std::string> arguments;  // shortened, and without secrets
    std::string address;
    std::string client_name;
  };

  // Keeps the newest `length` entries.
  void add(const Command& command, Arguments arguments, uint64_t duration_us,
           const ClientRecord& client, uint64_t length);
  // Newest first.
  std::vector<Entry> newest(uint64_t count) const;
  std::size_t size() const;
  void clear();

 private:
  mutable Mutex mutex_;
  std::deque<Entry> entries_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t next_id_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::redis
