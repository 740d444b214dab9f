#include "connect/current_lease.h"

#include <utility>

namespace ashlar::sharing {

void CurrentLease::replace(std::shared_ptr<Lease> lease) {
  const bool needs_watch = lease != nullptr;
  reads_by_holder_ = needs_watch ? kReadsByHolder : 0;
  {
    const std::lock_guard lock(mutex_);
    lease_.swap(lease);
    was_used_ = true;
    if (!needs_watch || std::exchange(is_watched_, true)) return;
  }
  const Locked lock(watch_mutex_);
  watch_ = std::make_unique<FolderWatch>([this] { return drop_if_idle(); });
}

FolderWatch::Next CurrentLease::drop_if_idle() {
  std::shared_ptr<Lease> dropped_unlocked;
  const std::lock_guard lock(mutex_);
  if (was_used_.exchange(false) && lease_ != nullptr) return FolderWatch::Next::kRarely;
  dropped_unlocked.swap(lease_);
  reads_by_holder_ = 0;
  is_watched_ = false;
  return FolderWatch::Next::kNever;
}

}  // namespace ashlar::sharing
