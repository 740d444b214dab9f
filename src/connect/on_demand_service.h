// Shares a database from open() once another process calls connect() on its folder.
#pragma once

#include <memory>
#include <mutex>
#include <optional>

#include "connect/folder_role.h"
#include "connect/folder_watch.h"
#include "connect/guest_service.h"

namespace ashlar::sharing {

// The CLI uses it, so that a shell or a long import does not keep an application from starting.
//
// Ownership: the database must outlive it.
// Threads:   one.
class OnDemandService {
 public:
  explicit OnDemandService(Database& database);

  // If the result owns its mutex, no other process writes until it is released.
  std::unique_lock<std::mutex> try_exclude_guests();

 private:
  void serve();

  Database& database_;
  const FolderRole role_;
  ReceiptStore receipts_;
  const std::shared_ptr<Rendezvous> place_;  // null if the folder cannot be opened
  Mutex exclusion_;
  std::atomic<bool> is_wanted_{false};
  std::unique_ptr<GuestService> service_;  // set by the watch's thread
  std::optional<FolderWatch> watch_;
};

}  // namespace ashlar::sharing
