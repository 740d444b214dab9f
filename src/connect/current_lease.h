// The lease on which a guest's next read begins, and when it takes and drops one.
#pragma once

#include <atomic>
#include <memory>

#include "base/spin_mutex.h"
#include "connect/folder_watch.h"
#include "connect/lease.h"

namespace ashlar::sharing {

// A lease costs both sides milliseconds at first, so a guest's first reads go to the holder. After
// five to ten idle seconds it starts anew, and has no memory or descriptor of the folder's data.
//
// Threads: any.
class CurrentLease {
 public:
  // False if there is none, or if it is outdated.
  Lease::Use enter() {
    std::shared_ptr<Lease> lease;
    {
      const std::lock_guard lock(mutex_);
      lease = lease_;
    }
    Lease::Use use = lease != nullptr ? Lease::enter(std::move(lease)) : Lease::Use();
    if (use && !was_used_.load(std::memory_order_relaxed)) was_used_ = true;
    return use;
  }
  // Counts a read that found no lease, and returns whether the holder is to answer it.
  bool leaves_read_to_holder() { return reads_by_holder_++ < kReadsByHolder; }
  // Null starts anew.
  void replace(std::shared_ptr<Lease> lease);

 private:
  static constexpr uint64_t kReadsByHolder = 16;

  FolderWatch::Next drop_if_idle();

  SpinMutex mutex_;  // for the next two
  std::shared_ptr<Lease> lease_;
  bool is_watched_ = false;
  std::atomic<bool> was_used_{false};
  std::atomic<uint64_t> reads_by_holder_{0};
  Mutex watch_mutex_;
  std::unique_ptr<FolderWatch> watch_ ASHLAR_GUARDED_BY(watch_mutex_);
};

}  // namespace ashlar::sharing
