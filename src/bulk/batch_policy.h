// How large a job's batches are, when a failed one is tried again, and how long the job pauses.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "ashlar/database.h"

namespace ashlar::bulk {

using Clock = std::chrono::steady_clock;

// Batches grow while they succeed. Any failure halves them, which isolates a hot key, a large
// document or one that cannot be changed.
//
// Threads: one at a time.
class Attempts {
 public:
  std::size_t batch_size() const { return batch_size_; }
  // As api::Attempt::conflicts.
  int conflicts() const { return conflicts_; }

  void note_success();
  // `keys` is the size of the batch, or 0 for other work. Pauses and returns ok if another attempt
  // is due, and otherwise returns `failure`.
  Status note_failure(const Database& database, const Status& failure, std::size_t keys);

 private:
  std::size_t batch_size_ = 100;
  int conflicts_ = 0;
  std::optional<Clock::time_point> failing_since_;
};

// Leaves most of the time to other writers, while there are any.
//
// Threads: one at a time.
class Pacer {
 public:
  // After a step that began at `start`.
  void pause(const Database& database, Clock::time_point start);

 private:
  bool sees_writes(const Database& database, Clock::duration time);

  Clock::time_point next_probe_ = Clock::now() + std::chrono::milliseconds(100);
  int quiet_probes_due_ = 0;  // before it stops pausing
};

}  // namespace ashlar::bulk
