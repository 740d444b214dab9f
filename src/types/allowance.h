// How much work and memory one command may use where it runs.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "ashlar/status.h"

namespace ashlar::redis {

// A command that runs out of steps is undone, and is run again on a thread that allows more.
//
// Threads: one at a time.
class Allowance {
 public:
  static constexpr uint64_t kUnlimited = UINT64_MAX;

  // `cancelled` may be null; otherwise it must outlive the command.
  explicit Allowance(uint64_t steps = kUnlimited, std::size_t memory_bytes = SIZE_MAX,
                     const std::atomic<bool>* cancelled = nullptr)
      : steps_left_(steps), memory_limit_(memory_bytes), cancelled_(cancelled) {}
  // Has no limits, but calls `go_on` at short intervals of work. spend() gives kAborted if that
  // returns false. `go_on` must outlive the allowance.
  static Allowance polling(const std::function<bool()>* go_on);

  // Counts work. A step is one entry read, or about 100 ns of computing.
  //   kBusy     the steps are used up.
  //   kAborted  the client is gone, or the server is stopping.
  Status spend(uint64_t steps = 1) {
    if (steps > steps_left_ || is_cancelled()) [[unlikely]]
      return renew_or_refuse();
    steps_left_ -= steps;
    return {};
  }
  // Counts memory that the command holds and that grows with the data. kTooLarge above the limit.
  Status charge(std::size_t bytes) {
    if (bytes > memory_limit_ - memory_used_) [[unlikely]]
      return refuse_memory();
    memory_used_ += bytes;
    return {};
  }
  // To give back all that a nested command charged: take memory_used() before it, and restore it.
  std::size_t memory_used() const { return memory_used_; }
  void restore_memory_used(std::size_t bytes) { memory_used_ = bytes; }
  std::size_t memory_limit() const { return memory_limit_; }

  bool is_exhausted() const { return exhausted_; }

 private:
  bool is_cancelled() const {
    return cancelled_ != nullptr && cancelled_->load(std::memory_order_relaxed);
  }
  Status renew_or_refuse();
  Status refuse_memory() const;

  uint64_t steps_left_;
  std::size_t memory_limit_;
  std::size_t memory_used_ = 0;
  const std::atomic<bool>* cancelled_;
  const std::function<bool()>* go_on_ = nullptr;
  bool exhausted_ = false;
};

}  // namespace ashlar::redis
