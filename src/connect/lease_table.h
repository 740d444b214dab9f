// The views that a holder has lent to its guests; see read/shared_page.h.
#pragma once

#include <list>
#include <memory>
#include <optional>

#include "base/mutex.h"
#include "connect/holder_backend.h"
#include "connect/rendezvous.h"
#include "connect/wire.h"
#include "env/posix/life_sign.h"

namespace ashlar::sharing {

// A lease ends once it has no reader and is outdated or given up, or when its guest has died. It
// does not end with a connection, since a guest that has timed out may still be reading. The holder
// never waits for a guest, except briefly in closing.
//
// Ownership: the backend's database must outlive it.
// Threads:   any.
class LeaseTable {
 public:
  LeaseTable(const HolderBackend& database, std::shared_ptr<Rendezvous> place)
      : database_(database), place_(std::move(place)) {}
  // The memory of leases that still have readers is never freed or used again.
  ~LeaseTable();

  // `proof` is a descriptor through which the guest can read the file CURRENT. The reply has a
  // Grant, and descriptors of the shared memory and of the lease's slot. After kConflict, another
  // request may succeed.
  Result<Reply> grant(uint64_t session, int proof);
  // Null if the lease has ended.
  std::shared_ptr<const LentView> find(uint64_t lease) const;
  // Ends the leases that it can, and passes on the cost of guests' scans. Returns whether any is
  // left.
  bool tend();
  // [LEASE-2] No guest begins another read.
  void end_tenure();
  bool has_readers() const;

 private:
  struct Entry;

  Status start();
  std::ptrdiff_t count_unread(uint64_t session) const;
  void end_unread() noexcept;

  const HolderBackend& database_;
  const std::shared_ptr<Rendezvous> place_;
  const uint64_t tenure_ = random_id();
  Mutex start_mutex_;
  std::optional<net::ClosedInChild> memory_in_child_ ASHLAR_GUARDED_BY(start_mutex_);
  std::optional<LifeSign> life_ ASHLAR_GUARDED_BY(start_mutex_);
  bool has_ended_ ASHLAR_GUARDED_BY(start_mutex_) = false;
  std::atomic<SharedPage*> page_{nullptr};
  mutable Mutex mutex_;  // taken after the engine's locks
  std::list<std::shared_ptr<Entry>> leases_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::sharing
