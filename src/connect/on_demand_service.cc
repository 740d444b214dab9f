#include "connect/on_demand_service.h"

#include <utility>

#include "api/database_internals.h"
#include "connect/shared_folder.h"

namespace ashlar::sharing {

OnDemandService::OnDemandService(Database& database)
    : database_(database),
      role_(role_of_folder(database.path())),
      receipts_(database),
      place_(Rendezvous::open(database.path()).value_or(nullptr)) {
  if (place_ == nullptr || role_ == FolderRole::kReplica) return;
  if (const std::string& archive = DatabaseInternals::engine(database).log_archive();
      !archive.empty())
    place_->set(Rendezvous::archive_mark(resolved_path(archive)), true);
  place_->set(Rendezvous::Mark::kServing, true);
  watch_.emplace([this] {
    if (place_->is_set_by_another(Rendezvous::Mark::kConnected)) serve();
    return is_wanted_ ? FolderWatch::Next::kNever : FolderWatch::Next::kUsual;
  });
}

void OnDemandService::serve() {
  is_wanted_ = true;
  const Locked lock(exclusion_);
  auto service = GuestService::start(database_, receipts_, place_);
  place_->set(Rendezvous::Mark::kServing, service.ok());
  if (service.ok()) service_ = *std::move(service);
}

std::unique_lock<std::mutex> OnDemandService::try_exclude_guests() {
  std::unique_lock lock(exclusion_.native());
  if (is_wanted_) lock.unlock();
  return lock;
}

}  // namespace ashlar::sharing
