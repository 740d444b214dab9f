// The engine of a shared folder, in the process that holds its lock.
#pragma once

#include <memory>

#include "connect/guest_service.h"
#include "connect/rendezvous.h"

namespace ashlar::sharing {

// The holder's own calls go straight to the engine, and need no receipts.
//
// Threads: any, except for close().
class Holder {
 public:
  // Opens the database and begins to serve it. Errors are those of Database::open(). The marks
  // that it sets end with `place`.
  static Result<std::shared_ptr<Holder>> start(std::shared_ptr<Rendezvous> place,
                                               const Options& options);
  Holder(std::shared_ptr<Rendezvous> place, std::unique_ptr<Database> database)
      : place_(std::move(place)), database_(std::move(database)), receipts_(*database_) {}

  HolderBackend& backend() { return backend_; }
  Status close();
  // Guests look for another holder. The database stays open.
  void stop_serving() { service_.reset(); }
  bool is_serving() const { return service_ != nullptr; }

 private:
  Status serve();

  const std::shared_ptr<Rendezvous> place_;
  std::unique_ptr<Database> database_;
  ReceiptStore receipts_;
  HolderBackend backend_{*database_, receipts_};
  std::unique_ptr<GuestService> service_;
};

}  // namespace ashlar::sharing
