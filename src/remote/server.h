// A running ashlar-server, or a cluster of them, behind a pool of links.
#pragma once

#include <memory>
#include <vector>

#include "api/forwarder.h"
#include "base/mutex.h"
#include "remote/call_timer.h"
#include "remote/endpoint.h"
#include "remote/link.h"

namespace ashlar::remote {

// Each running call, open transaction, snapshot and long range has a link to itself.
//
// Ownership: shared with those.
// Threads:   any.
class Server final : public DatabaseForwarder, public std::enable_shared_from_this<Server> {
 public:
  explicit Server(Settings settings);

  Status reach() override;
  Result<Snapshot> snapshot() override;

  // The link returns to the pool with its last owner.
  Result<std::shared_ptr<Link>> lease();
  // The link of an open transaction on a server.
  static Result<std::shared_ptr<Link>> link_of(TransactionBackend& transaction);

 private:
  friend class LinkBackend;

  template <typename Call>
  auto with_link(const Call& use) -> decltype(use(std::shared_ptr<Link>()));
  Status via(const WriteOptions* write, const Use& use) override;
  Scan via_scan(const Open& open) override;
  void take_back(std::unique_ptr<Link> link);

  Settings settings_;
  CallTimer timer_{settings_.call_timeout()};
  Mutex mutex_;
  std::vector<std::unique_ptr<Link>> idle_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::remote
