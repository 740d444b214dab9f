#include "connect/holder.h"

#include <utility>

#include "api/database_internals.h"

namespace ashlar::sharing {

Result<std::shared_ptr<Holder>> Holder::start(std::shared_ptr<Rendezvous> place,
                                              const Options& options) {
  place->set(Rendezvous::Mark::kServing, true);
  place->set(Rendezvous::archive_mark(options.log_archive), true);
  auto database = DatabaseInternals::open(place->folder(), options);
  ASHLAR_TRY(database.status());
  auto holder = std::make_shared<Holder>(std::move(place), *std::move(database));
  // A full disk, or a file system without sockets, still allows one process.
  if (const Status serving = holder->serve(); !serving.ok()) {
    holder->place_->set(Rendezvous::Mark::kServing, false);
    if (options.logger) {
      options.logger(LogLevel::kWarning,
                     "other processes cannot share the folder: " + std::string(serving.message()));
    }
  }
  return holder;
}

Status Holder::serve() {
  ASHLAR_TRY_ASSIGN(service_, GuestService::start(*database_, receipts_, place_));
  return {};
}

Status Holder::close() {
  service_.reset();
  return Database::close(std::move(database_));
}

}  // namespace ashlar::sharing
