#include "read/old_views.h"

#include <algorithm>
#include <new>
#include <utility>

namespace ashlar {
namespace {

thread_local bool frees_at_once = false;

}  // namespace

OldViews::FreedHere::FreedHere() : outer_(std::exchange(frees_at_once, true)) {}

OldViews::FreedHere::~FreedHere() {
  frees_at_once = outer_;
}

bool OldViews::add(ReadView* view) noexcept {
  std::unique_ptr<ReadView> owned(view);
  if (frees_at_once) return false;
  try {
    const std::lock_guard lock(mutex_);
    views_.reserve(views_.size() + 1);
    views_.push_back(std::move(owned));
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

void OldViews::free_memtables() noexcept {
  while (true) {
    ReadView taken;  // is freed without the lock
    const std::lock_guard lock(mutex_);
    const auto view = std::find_if(views_.begin(), views_.end(),
                                   [](const auto& one) { return one->active != nullptr; });
    if (view == views_.end()) return;
    taken.active.swap((*view)->active);
    taken.immutables.swap((*view)->immutables);
  }
}

void OldViews::free() noexcept {
  free_memtables();
  std::vector<std::unique_ptr<ReadView>> views;
  {
    const std::lock_guard lock(mutex_);
    views.swap(views_);
  }
  const FreedHere here;
  views.clear();
}

}  // namespace ashlar
