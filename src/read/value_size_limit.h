// A limit on the large values that one thread reads, checked before their memory is taken.
#pragma once

#include <cstdint>

#include "ashlar/status.h"
#include "base/immediate.h"

namespace ashlar {

// While one lives, a point read or cursor on its thread fails with kTooLarge at a value that is
// longer than `bytes`. Values below kHugeValueBytes are always read.
//
// Threads: must be destroyed on the thread that made it. Only the innermost one applies.
class ValueSizeLimit {
 public:
  explicit ValueSizeLimit(uint64_t bytes);
  ~ValueSizeLimit();
  ValueSizeLimit(const ValueSizeLimit&) = delete;
  ValueSizeLimit& operator=(const ValueSizeLimit&) = delete;

  bool was_exceeded() const { return was_exceeded_; }

  // For the read path: whether the calling thread may read a huge value of this length. Inside
  // run_immediately() it may not.
  static Status check(uint64_t value_bytes) {
    if (innermost_ != nullptr && value_bytes > innermost_->bytes_) return refuse();
    return immediate::check_wait();
  }

 private:
  [[gnu::cold]] static Status refuse();

  static inline constinit thread_local ValueSizeLimit* innermost_ = nullptr;

  ValueSizeLimit* const outer_;
  const uint64_t bytes_;
  bool was_exceeded_ = false;
};

}  // namespace ashlar
