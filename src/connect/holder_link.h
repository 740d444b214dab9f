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

Result<Answer> answer_in(Result<Reply> reply);

// It adds one connection at a time. If the holder has too many, calls wait for this guest's others.
//
// Ownership: shared by a Guest and its leases. The holder ends those when this is gone.
// Threads:   any.
class HolderLink {
 public:
  HolderLink(std::shared_ptr<Rendezvous> place, std::chrono::milliseconds timeout);
  ~HolderLink();

  const Rendezvous& place() const { return *place_; }
  // The Reply has the call's own outcome, and a failure is that of the connection:
  //   remote::unreachable()  the holder is gone, and nothing was committed.
  //   kBusy                  the holder is silent, and nothing was committed.
  //   kUnsupported           the holder runs another release, and nothing was sent.
  //   kUncertain             the call may have committed; with kReplyLost, it no longer can.
  Result<Reply> exchange(Request request);
  // Joins the two kinds of failure.
  Result<Answer> run(const Call& call) { return answer_in(exchange({.call = call})); }
  // Does not wait for the holder, and does nothing but return false if no connection is idle.
  bool post(const Call& call) noexcept;

 private:
  // A channel that is in use. Its end makes room for another, unless give_back() has taken it.
  struct EndUse {
    void operator()(Channel* channel) const;
    HolderLink* link;
  };
  using InUse = std::unique_ptr<Channel, EndUse>;

  InUse take_idle();
  Result<InUse> add_channel(int64_t urgency);
  Result<InUse> take();
  Result<InUse> send(const Request& request);
  void give_back(InUse channel);
  std::string holder_name() const;
  Status check_release(const Reply& welcome) const;
  Status naming_holder(const Status& failure) const;

  const std::shared_ptr<Rendezvous> place_;
  const std::chrono::milliseconds timeout_;
  const uint64_t session_ = random_id();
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

}  // namespace ashlar::sharing
