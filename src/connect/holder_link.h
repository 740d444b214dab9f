// A guest's pool of connections to the holder.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "connect/receipts.h"
#include "connect/rendezvous.h"
#include "connect/wire.h"

namespace ashlar::sharing {

// It adds one connection at a time. If the holder has too many, calls wait for this guest's others.
//
// Ownership: shared by a Guest and its transactions, snapshots and cursors. The holder drops those
//            objects when the last connection closes.
// Threads:   any.
class HolderLink {
 public:
  HolderLink(std::shared_ptr<Rendezvous> place, std::chrono::milliseconds timeout);
  ~HolderLink();

  // Runs a call on an object, or with 0 on the database. The Reply has the call's own outcome, and
  // a failure is that of the connection:
  //   remote::unreachable()  the holder or the object is gone, and nothing was committed.
  //   kBusy                  the holder is silent, and nothing was committed.
  //   kUnsupported           the holder's release is too old, and nothing was sent.
  //   kUncertain             the call may have committed; with kReplyLost, it no longer can.
  Result<Reply> exchange(uint64_t object, const Call& call, const Progress& progress);
  Result<Reply> exchange(Request request, const Progress& progress);
  // Joins the two kinds of failure.
  Result<Answer> run(uint64_t object, const Call& call);
  // Does not wait for the holder.
  void release(uint64_t object) noexcept;
  // Whether a connection is ready that the holder has not closed.
  bool has_idle_channel();
  // For an object that a queued request opens. The holder's own numbers are lower.
  uint64_t new_object() { return ++last_object_; }
  // Where a closing holder leaves the rest of that cursor.
  std::string path_of_saved_rows(uint64_t cursor) const;

 private:
  // A channel that is in use. Its end makes room for another, unless give_back() has taken it.
  struct EndUse {
    void operator()(Channel* channel) const;
    HolderLink* link;
  };
  using Lease = std::unique_ptr<Channel, EndUse>;

  Lease take_idle();
  Result<Lease> add_channel(int64_t urgency);
  Result<Lease> take();
  Result<Lease> send(const Request& request);
  void give_back(Lease channel);
  std::string holder_name() const;
  Status check_release(const Reply& welcome) const;
  Status naming_holder(const Status& failure) const;

  const std::shared_ptr<Rendezvous> place_;
  const std::chrono::milliseconds timeout_;
  const uint64_t session_ = random_id();
  std::atomic<uint64_t> last_object_{UINT64_MAX / 4 * 3};
  Mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::unique_ptr<Channel>> idle_ ASHLAR_GUARDED_BY(mutex_);
  int in_use_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool has_connected_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_dialing_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::chrono::steady_clock::time_point refused_at_ ASHLAR_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point returned_at_ ASHLAR_GUARDED_BY(mutex_);
};

// The first call on each connection. `urgency` is 0, kWantsChannel or kNeedsChannel.
Call greeting(int64_t urgency = 0);
// The call's callback in one form; empty if it has none.
Progress progress_of(const Call& call);
Result<Answer> answer_in(Result<Reply> reply);

}  // namespace ashlar::sharing
