#include "connect/tenure.h"

#include <utility>

#include "connect/folder_role.h"
#include "env/posix/posix_lock.h"
#include "version/file_names.h"

namespace ashlar::sharing {

Result<std::unique_ptr<Tenure>> Tenure::start(const Rendezvous& handle_place,
                                              const Options& options, bool yields,
                                              DirectGate* gate) {
  const std::string& folder = handle_place.folder();
  // An engine of this process that has lost its lock is kept from its files by the spelling of
  // their path. Another spelling leaves that in force.
  std::string spelling = folder;
  while (state_of_lock_in(spelling) == LockState::kLost) spelling += "/.";
  const auto place = handle_place.with_own_marks(spelling);
  const bool is_servers = role_of_folder(folder) != FolderRole::kNone;
  const auto promise = is_servers ? Rendezvous::Mark::kStandIn : Rendezvous::Mark::kHost;
  place->set(promise, true);
  if (place->is_set_by_another(Rendezvous::Mark::kServer))  // [SHARE-6]
    return Status(StatusCode::kBusy, StatusSubcode::kLockedOut, "a server is opening " + folder);
  place->set(Rendezvous::Mark::kYielding, yields);
  ASHLAR_TRY_ASSIGN(auto holder, Holder::start(place, options));
  if (is_servers) gate = nullptr;
  if (gate == nullptr && !holder->is_serving())
    return Status::io_error("cannot listen on a socket in " + folder);
  auto tenure = std::make_unique<Tenure>(place, holder, yields, gate);
  if (is_servers) tenure->server_mark_ = Rendezvous::Mark::kServer;
  if (gate != nullptr) gate->open(&holder->backend());
  if (holder->is_serving()) {
    tenure->watch_.emplace([own = tenure.get()] { return own->try_to_end(); });
  } else {
    place->set(promise, false);
    place->set(Rendezvous::Mark::kYielding, false);
  }
  return tenure;
}

Tenure::Tenure(std::shared_ptr<Rendezvous> place, std::shared_ptr<Holder> holder, bool yields,
               DirectGate* gate)
    : yields_(yields), gate_(gate), place_(std::move(place)), holder_(std::move(holder)) {}

// If the database itself is gone, the engine reports that.
bool Tenure::has_lost_lock() const {
  return state_of_lock_in(place_->folder()) == LockState::kLost && place_->is_in_place() &&
         place_->has(kCurrentFileName);
}

bool Tenure::must_end() const {
  return place_->is_set_by_another(server_mark_) ||
         (yields_ && place_->is_set_by_another(Rendezvous::Mark::kWanted)) || has_lost_lock();
}

FolderWatch::Next Tenure::try_to_end() {
  using enum FolderWatch::Next;
  constexpr int kAttemptsWorthWaitingFor = 10;
  if (attempts_to_end_ == 0 && !must_end()) return kUsual;
  if (attempts_to_end_ == 0 && gate_ != nullptr) gate_->shut();
  if (gate_ == nullptr || gate_->is_empty()) {  // [SHARE-7]
    release_folder();
    return kNever;
  }
  if (!has_given_way_ && has_lost_lock()) {
    holder_->stop_serving();
    place_->clear_marks();
    has_given_way_ = true;
  }
  if (++attempts_to_end_ == kAttemptsWorthWaitingFor)
    place_->set(Rendezvous::Mark::kYielding, false);
  return kSoon;
}

void Tenure::release_folder() {
  if (holder_ != nullptr) closed_ = std::exchange(holder_, nullptr)->close();
  place_.reset();
  has_ended_ = has_given_way_ = true;
}

Status Tenure::close() {
  watch_.reset();
  release_folder();
  return closed_;
}

}  // namespace ashlar::sharing
