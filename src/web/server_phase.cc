#include "web/server_phase.h"

namespace ashlar::web {

ServerPhase::Lease::Lease(ServerPhase& phase) : phase_(phase) {
  const Locked lock(phase_.mutex_);
  is_held_ = phase_.is_serving_;
  if (is_held_) ++phase_.leases_;
}

ServerPhase::Lease::~Lease() {
  if (!is_held_) return;
  const Locked lock(phase_.mutex_);
  if (--phase_.leases_ == 0) phase_.lease_ended_.notify_all();
}

std::string_view ServerPhase::Lease::reason() const {
  return phase_.is_stopping() ? "the server is stopping"
                              : "the server is starting, and recovering its data";
}

void ServerPhase::begin_serving() {
  const Locked lock(mutex_);
  is_serving_ = true;
}

void ServerPhase::begin_stopping() {
  const Locked lock(mutex_);
  is_stopping_ = true;
  is_serving_ = false;
  while (leases_ > 0) lease_ended_.wait(mutex_);
}

}  // namespace ashlar::web
