// A folder that several processes share: finds its holder, or becomes it.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "api/forwarder.h"
#include "base/mutex.h"
#include "connect/current_lease.h"
#include "connect/receipts.h"
#include "connect/rendezvous.h"
#include "connect/tenure.h"
#include "remote/call_timer.h"

namespace ashlar::sharing {

// Absolute and without symbolic links, which may have changed by the time of a takeover.
std::string resolved_path(const std::string& path);

// Database::connect() for a folder. A handle that `yields` leaves the folder to any that does not.
Result<std::unique_ptr<Database>> connect_to_folder(std::string_view target, ConnectOptions options,
                                                    bool yields);

// While the handle holds the folder, calls go through the gate. A guest's reads and transactions
// begin on its lease. Other calls go to a route, which is a Guest or a remote::Server. A call that
// finds its route unreachable elects another and runs again.
//
// Threads: any, except for reach() and close().
class SharedFolder final : public DatabaseForwarder {
 public:
  // `folder` is absolute and has no symbolic link. Calls fail once it has another identity.
  SharedFolder(std::string folder, Rendezvous::Identity identity, ConnectOptions options,
               bool yields)
      : folder_(std::move(folder)),
        identity_(std::move(identity)),
        options_(std::move(options)),
        yields_(yields) {}

  // Only this call may create the database.
  Status reach() override;
  Result<PinnedValue> get_pinned(Bytes key, const std::shared_ptr<void>* leases) override;
  Result<std::shared_ptr<TransactionBackend>> begin(const TransactionOptions& options,
                                                    const Attempt& attempt) override;
  Result<Snapshot> snapshot() override;
  Status checkpoint(Bytes destination) override;
  Result<BackupInfo> backup(Bytes folder) override;
  bool holds_folder() override { return static_cast<bool>(gate_->enter()); }
  Status close() override;

 private:
  using Clock = std::chrono::steady_clock;
  using Route = std::shared_ptr<DatabaseBackend>;

  // Calls direct(DirectGate::Use) or routed(DatabaseBackend&), which return the same type.
  template <typename Direct, typename Routed>
  auto on_route(const Direct& direct, const Routed& routed, bool prefers_socket = false)
      -> std::invoke_result_t<const Routed&, DatabaseBackend&>;
  Status via(const WriteOptions* write, const Use& use) override;
  Status via_read(const Use& use) override;
  Scan via_scan(const Open& open) override;
  Result<Answer> find_receipt(const Call& call);
  Result<Route> route_other_than(const Route& failed, Clock::time_point since, bool is_first);
  Result<Route> try_election(const Route& failed, Clock::time_point since, bool is_first);
  Result<Route> try_routes(Clock::time_point since, bool creates);
  Result<Route> take_over(bool creates);
  void close_tenure(Tenure& tenure);
  Route new_guest();
  bool holder_lacks_archive() const;
  std::chrono::milliseconds timeout() const;
  bool has_timed_out(Clock::time_point since) const;
  auto copy_files(const auto& copy);

  const std::string folder_;
  const Rendezvous::Identity identity_;
  const ConnectOptions options_;
  const bool yields_;
  ReceiptSlots slots_{std::bind_front(&SharedFolder::find_receipt, this)};
  remote::CallTimer timer_{timeout()};
  const std::shared_ptr<DirectGate> gate_ = std::make_shared<DirectGate>();
  std::atomic<bool> is_opening_{false};
  std::atomic<bool> has_socket_{true};

  // Whoever has set the flag owns these three. Nobody blocks on it, since the owner may be running
  // a signal handler.
  std::atomic<bool> is_electing_{false};
  std::shared_ptr<Rendezvous> place_;
  std::vector<std::unique_ptr<Tenure>> tenures_;  // all but the last have given way
  Status closed_;                                 // the failure of an earlier tenure

  CurrentLease lease_;
  Mutex mutex_;
  Route route_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::sharing
