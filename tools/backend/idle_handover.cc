#include "tools/backend/idle_handover.h"

#include <utility>

namespace ashlar::tools {

IdleHandover::Use IdleHandover::use() {
  mutex_.lock();
  return Use(this);
}

void IdleHandover::EndUse::operator()(IdleHandover* owner) const {
  const std::lock_guard lock(owner->mutex_, std::adopt_lock);
  if (owner->place_ == nullptr) return;
  owner->idle_since_ = std::chrono::steady_clock::now();
  const bool yields = owner->can_close_();
  if (std::exchange(owner->is_yielding_, yields) == yields) return;
  owner->place_->set(sharing::Rendezvous::Mark::kYielding, yields);
  owner->place_->set(sharing::Rendezvous::Mark::kHost, yields);
}

void IdleHandover::watch(const std::string& folder) {
  stop();
  place_ = sharing::Rendezvous::open(folder).value_or(nullptr);
  using enum sharing::FolderWatch::Next;
  if (place_ != nullptr) watch_.emplace([this] { return try_to_hand_over() ? kNever : kUsual; });
}

void IdleHandover::stop() {
  watch_.reset();
  place_.reset();
  is_yielding_ = false;
}

bool IdleHandover::try_to_hand_over() {
  using enum sharing::Rendezvous::Mark;
  // A script that keeps coming keeps the folder.
  constexpr std::chrono::milliseconds kIdleTime{100};
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock.owns_lock() || !is_yielding_ ||
      std::chrono::steady_clock::now() - idle_since_ < kIdleTime)
    return false;
  if (!place_->is_set_by_another(kConnected) && !place_->is_set_by_another(kTakeover)) return false;
  close_();
  place_.reset();
  return true;
}

}  // namespace ashlar::tools
