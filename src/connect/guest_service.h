// The holder's threads, which serve the other processes.
#pragma once

#include <atomic>
#include <condition_variable>
#include <list>
#include <memory>
#include <optional>
#include <thread>

#include "connect/folder_watch.h"
#include "connect/lease_table.h"
#include "connect/listener_watch.h"
#include "connect/rendezvous.h"

namespace ashlar::sharing {

// One thread accepts connections and sends heartbeats during calls, by which a guest tells a long
// call from a stopped process. Each connection has a thread of its own. None of them runs the
// application's code, except for its logger and listener.
//
// The first thread also closes idle connections, tends the leases, and replaces a removed socket or
// lock file. It exists only while it has such work, and the process's watches start it.
//
// Ownership: the database and the receipts must outlive it.
// Threads:   one constructs and destroys it.
class GuestService {
 public:
  static Result<std::unique_ptr<GuestService>> start(Database& database, ReceiptStore& receipts,
                                                     std::shared_ptr<Rendezvous> place);
  // Waits briefly for guests' open transactions, and then for the running calls.
  ~GuestService();

 private:
  enum class Phase : unsigned char {
    kServing,
    kDraining,  // only open transactions are served
    kStopping,
  };
  class Connection;

  GuestService(Database& database, ReceiptStore& receipts, std::shared_ptr<Rendezvous> place);

  Status listen();
  void release_acceptor();
  void wake_acceptor();
  void accept_until_idle();
  bool accept_all();
  bool has_files() const;
  bool tend_connections();
  void close_idle_connections() ASHLAR_REQUIRES(mutex_);
  bool mend_files();
  bool has_room(const Call& call);
  void serve(Connection& connection);
  Status serve_request(Connection& connection, std::string_view message);
  Reply run(Connection& connection, const Request& request);
  Result<Answer> answer(Call call, const Progress& progress);
  bool admit(Connection& connection, const Request& request);
  void end_connections();

  HolderBackend database_;
  const std::shared_ptr<Rendezvous> place_;
  LeaseTable leases_{database_, place_};
  // These three belong to the accepting thread.
  std::unique_ptr<PrivateDescriptor> listener_;
  std::unique_ptr<ListenerWatch> listener_watch_;
  std::chrono::steady_clock::time_point missing_since_ =
      std::chrono::steady_clock::time_point::max();
  std::atomic<Phase> phase_{Phase::kServing};  // changed under the mutex

  Mutex mutex_;
  std::condition_variable changed_;
  std::list<Connection> connections_ ASHLAR_GUARDED_BY(mutex_);
  int running_calls_ ASHLAR_GUARDED_BY(mutex_) = 0;
  int running_threads_ ASHLAR_GUARDED_BY(mutex_) = 0;

  // Never held during a call or a file operation, since the process's watches wait for it.
  Mutex acceptor_mutex_;
  std::condition_variable acceptor_woken_;
  bool is_acceptor_wanted_ ASHLAR_GUARDED_BY(acceptor_mutex_) = false;
  bool is_acceptor_running_ ASHLAR_GUARDED_BY(acceptor_mutex_) = true;  // see start()
  bool is_acceptor_stopped_ ASHLAR_GUARDED_BY(acceptor_mutex_) = false;
  std::thread acceptor_;                     // replaced under that mutex
  std::atomic<bool> lacks_acceptor_{false};  // it is wanted, but could not be started
  std::optional<FolderWatch> files_watch_;
};

}  // namespace ashlar::sharing
