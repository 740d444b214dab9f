// The earliest deadline of the entries that a transaction has read from its snapshot.
#pragma once

#include <cstdint>

#include "base/head_mark.h"

namespace ashlar {

// Threads: one at a time.
class FirstExpiry {
 public:
  // `expiry` is the entry's expiry field, which may mark a head. True if it is the earliest so far.
  bool note(uint64_t expiry) {
    const uint64_t deadline_ms = deadline_of(expiry);
    if (deadline_ms == 0 || deadline_ms >= deadline_ms_) return false;
    deadline_ms_ = deadline_ms;
    return true;
  }

  bool exists() const { return deadline_ms_ != UINT64_MAX; }
  uint64_t deadline_ms() const { return deadline_ms_; }

 private:
  uint64_t deadline_ms_ = UINT64_MAX;
};

}  // namespace ashlar
