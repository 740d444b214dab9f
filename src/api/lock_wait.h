// Waiting for the lock of a database folder; see Options::lock_wait.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/options.h"
#include "ashlar/status.h"

namespace ashlar {

// The time that one call may spend waiting, counted from construction:
//
//   LockWait wait(folder, options);
//   do status = attempt(); while (wait.should_retry(status));
//
// Ownership: Options::env must outlive it.
// Threads:   one.
class LockWait {
 public:
  LockWait(std::string_view folder, const Options& options);

  // False at once unless `attempt` was locked out and time is left. Otherwise it blocks until the
  // lock was seen free or the time is up, and returns true.
  bool should_retry(const Status& attempt);

 private:
  std::chrono::milliseconds remaining() const;

  Env& env_;
  const std::string lock_path_;
  const std::chrono::milliseconds limit_;
  const uint64_t start_ns_;
};

}  // namespace ashlar
