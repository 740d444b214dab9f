// The requests of a guest's transaction, and those that wait to travel with the next one.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "connect/holder_link.h"

namespace ashlar::sharing {

// Ownership: shared by the transaction and its cursors.
// Threads:   any. A cursor may end on another thread than its transaction's.
class RequestQueue {
 public:
  RequestQueue(std::shared_ptr<HolderLink> link, uint64_t object)
      : link_(std::move(link)), object_(object) {}

  const std::shared_ptr<HolderLink>& link() const { return link_; }
  // Of the connection, or of a queued call [QUEUE-1]. The holder may or may not have run that call,
  // so nothing must be committed.
  Status failure() const;
  // Whether writes wait, or have failed.
  bool has_writes() const;

  void push(const Call& call);
  // As HolderLink::exchange(), after the queued calls.
  Result<Reply> exchange(const Call& call, uint64_t scan = 0);
  // Ends the transaction in the holder, unless it has committed or was never sent.
  void release() noexcept;

  // [TXN-10] The holder is told how many rows, and ends, each scan has shown.
  uint64_t begin_scan();
  void note_step(uint64_t scan);
  void end_scan(uint64_t scan);

 private:
  using Clock = std::chrono::steady_clock;
  struct Queued {
    std::string request;
    bool has_ttl;
    Clock::time_point at;
  };

  void push_used(uint64_t scan, uint64_t steps) ASHLAR_REQUIRES(mutex_);
  std::string take_queued(bool commits);

  const std::shared_ptr<HolderLink> link_;
  const uint64_t object_;
  mutable Mutex mutex_;
  std::vector<Queued> queued_ ASHLAR_GUARDED_BY(mutex_);
  std::map<uint64_t, uint64_t> steps_ ASHLAR_GUARDED_BY(mutex_);  // of the open scans
  uint64_t last_scan_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool has_writes_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_in_holder_ ASHLAR_GUARDED_BY(mutex_) = true;
  Status failure_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::sharing
