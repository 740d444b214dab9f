// Keeps commits from being acknowledged once another process may have opened the database.
#pragma once

#include <atomic>
#include <cstdint>

#include "db/core/health.h"
#include "env/env.h"

namespace ashlar {

// Anybody can remove the locked files, or move or replace the folder. A stat(2) for each commit
// would cost more than the commit, so one check of the lock is valid for a short time.
//
// [ENG-9] That time is shorter than a process needs from locking a folder to reading its WAL, since
//         it writes and syncs a manifest and CURRENT in between, unless it finds no ring and so
//         no writer. So the next writer replays every commit that was in the WAL before a
//         successful check().
//
// Threads: any, except for watch().
class LockLease {
 public:
  explicit LockLease(Health& health) : health_(health) {}

  void watch(FileLock* lock) { lock_ = lock; }
  // An error fails the database.
  Status check(uint64_t now_us) {
    // Threads arrive with their times out of order.
    const uint64_t shifted_age_us = now_us - checked_us_.load(std::memory_order_relaxed) + kLeaseUs;
    return shifted_age_us < 2 * kLeaseUs ? Status() : renew(now_us);
  }

 private:
  static constexpr uint64_t kLeaseUs = 50;

  [[gnu::noinline]] Status renew(uint64_t now_us) {
    Status held = lock_ != nullptr ? lock_->check() : Status();
    if (held.ok()) {
      checked_us_.store(now_us, std::memory_order_relaxed);
    } else {
      health_.note_write_failure(held);
    }
    return held;
  }

  Health& health_;
  FileLock* lock_ = nullptr;
  std::atomic<uint64_t> checked_us_{0};
};

}  // namespace ashlar
