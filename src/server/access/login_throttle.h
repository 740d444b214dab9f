// Limits how fast one source address can guess passwords.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/mutex.h"

namespace ashlar::redis {

// After a few failures, each further one closes the source for a pause, in which none of its logins
// is answered. Correct ones wait too: otherwise a missing answer would tell that a guess is wrong.
// A correct login neither closes the source nor forgives its failures.
//
// Threads: any.
class LoginThrottle {
 public:
  struct Attempt {
    std::string_view address;  // as in ClientRecord
    bool is_correct = false;
    // Such a connection lets the source's other logins go first.
    bool has_failed_before = false;
  };
  struct Verdict {
    uint64_t retry_ns = 0;  // 0: the attempt was counted, and may be answered
    bool begins_pauses = false;
  };

  Verdict judge(const Attempt& attempt, uint64_t now_ns);

 private:
  struct Source {
    uint64_t failures = 0;
    uint64_t failed_ns = 0;
    uint64_t opens_ns = 0;
  };
  using Sources = std::unordered_map<std::string, Source>;

  Mutex mutex_;
  // When the first is full it replaces the second, so the least recent sources are forgotten.
  Sources recent_ ASHLAR_GUARDED_BY(mutex_);
  Sources older_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
