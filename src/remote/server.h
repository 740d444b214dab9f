// A running ashlar-server, or a cluster of them, behind a pool of links.
#pragma once

#include <memory>
#include <vector>

#include "base/mutex.h"
#include "remote/call_timer.h"
#include "remote/endpoint.h"
#include "remote/link.h"

namespace ashlar::remote {

// Each running call, open transaction, snapshot and long range has a link to itself.
//
// Ownership: shared with those.
// Threads:   any.
class Server final : public Endpoint, public std::enable_shared_from_this<Server> {
 public:
  explicit Server(Settings settings);

  Status reach() override;
  Result<Answer> run(const Call& call) override;
  rpc::Scan scan(const Call& call) override;
  Result<Transaction> begin(const TransactionOptions& options,
                            const rpc::Attempt& attempt) override;
  Result<Snapshot> snapshot() override;

  // The link returns to the pool with its last owner.
  Result<std::shared_ptr<Link>> lease();
  // The link of an open transaction on a server.
  static Result<std::shared_ptr<Link>> link_of(const Transaction& transaction);

 private:
  template <typename Use>
  auto with_link(const Use& use) -> decltype(use(std::shared_ptr<Link>()));
  rpc::Scan scan_on(std::shared_ptr<Link> link, const Call& call);
  void take_back(std::unique_ptr<Link> link);

  Settings settings_;
  CallTimer timer_{settings_.call_timeout()};
  Mutex mutex_;
  std::vector<std::unique_ptr<Link>> idle_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::remote
