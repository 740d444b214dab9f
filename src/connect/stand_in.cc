#include "connect/stand_in.h"

#include <utility>

namespace ashlar::sharing {

Result<std::unique_ptr<StandIn>> StandIn::start(const std::string& folder, const Options& options) {
  // The marks end with the holder and the watch's thread, which own this descriptor.
  ASHLAR_TRY_ASSIGN(const auto place, Rendezvous::open(folder));
  place->set(Rendezvous::Mark::kStandIn, true);
  if (place->is_set_by_another(Rendezvous::Mark::kServer))  // [SHARE-6]
    return Status(StatusCode::kBusy, StatusSubcode::kLockedOut, "a server is opening " + folder);
  ASHLAR_TRY_ASSIGN(auto holder, Holder::start(place, options));
  if (!holder->is_serving()) return Status::io_error("cannot listen on a socket in " + folder);
  return std::make_unique<StandIn>(place, std::move(holder));
}

StandIn::StandIn(const std::shared_ptr<Rendezvous>& place, std::shared_ptr<Holder> holder)
    : holder_(std::move(holder)) {
  watch_.emplace(place, Rendezvous::Mark::kServer, [this] { release_folder(); });
}

void StandIn::release_folder() {
  if (holder_ != nullptr) closed_ = std::exchange(holder_, nullptr)->close();
}

Status StandIn::close() {
  watch_.reset();
  release_folder();
  return closed_;
}

}  // namespace ashlar::sharing
