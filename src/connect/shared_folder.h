// A folder that several processes share: finds its holder, or becomes it.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "base/mutex.h"
#include "connect/receipts.h"
#include "connect/rendezvous.h"
#include "connect/stand_in.h"

namespace ashlar::sharing {

// Calls go to a route, which is a Holder, a Guest or a remote::Server. A call that finds its route
// unreachable elects another and runs again. A Holder stays the route until the end.
//
// Threads: any, except for reach() and close().
class SharedFolder final : public Endpoint {
 public:
  // `folder` is absolute.
  SharedFolder(std::string folder, ConnectOptions options)
      : folder_(std::move(folder)), options_(std::move(options)) {}

  // Only this call may create the database.
  Status reach() override;
  Result<Answer> run(const Call& call) override;
  rpc::Scan scan(const Call& call) override;
  Result<Transaction> begin(const TransactionOptions& options, int conflicts) override;
  Result<Snapshot> snapshot() override;
  Database* local() override { return local_.load(std::memory_order_acquire); }
  Status close() override;

 private:
  using Clock = std::chrono::steady_clock;
  using Route = std::shared_ptr<Endpoint>;

  template <typename Use>
  auto on_route(const Use& use) -> decltype(use(std::declval<Endpoint&>()));
  Result<Route> route_other_than(const Route& failed, Clock::time_point since);
  Status elect(Clock::time_point since, bool is_first) ASHLAR_REQUIRES(mutex_);
  Result<Route> try_routes(const std::shared_ptr<Rendezvous>& place, bool creates)
      ASHLAR_REQUIRES(mutex_);
  Result<Route> reach_holder(const std::shared_ptr<Rendezvous>& place);
  Result<Route> take_over(const std::shared_ptr<Rendezvous>& place, bool creates)
      ASHLAR_REQUIRES(mutex_);
  bool has_timed_out(Clock::time_point since) const;
  bool may_create() const;
  Result<Answer> copy_files(const Call& call);

  const std::string folder_;
  const ConnectOptions options_;
  ReceiptSlots slots_{*this};
  Mutex mutex_;
  std::unique_ptr<StandIn> stand_in_ ASHLAR_GUARDED_BY(mutex_);
  Route route_ ASHLAR_GUARDED_BY(mutex_);
  // Of the last election, for the threads that have waited for it.
  Status failure_ ASHLAR_GUARDED_BY(mutex_);
  Clock::time_point failed_at_ ASHLAR_GUARDED_BY(mutex_);
  // Set once the route is a Holder.
  std::atomic<Endpoint*> holder_{nullptr};
  std::atomic<Database*> local_{nullptr};
};

}  // namespace ashlar::sharing
