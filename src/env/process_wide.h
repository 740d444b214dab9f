// One object for all of its users in a process.
#pragma once

#include <atomic>
#include <memory>

#include "base/mutex.h"
#include "env/forks.h"

namespace ashlar {

// Returns the process's T, which is made for its first user and destroyed with its last. So its
// threads have ended when the library is unloaded, and static destructors may run in any order.
// A forked child makes its own, and must not release the references that it has inherited.
//
// An object that is made for a caller that `is_apart` is shared only with other such callers.
//
// Throws what the constructor throws.
template <typename T>
std::shared_ptr<T> process_wide(bool is_apart = false) {
  struct Slot {
    const unsigned forks = watch_forks();
    Mutex mutex;
    std::weak_ptr<T> object;
    std::weak_ptr<T> apart;
  };
  static std::atomic<Slot*> current{nullptr};
  Slot* slot = current.load();
  // Another thread of the parent may have held the mutex, so a child leaves that slot alone.
  if (slot == nullptr || slot->forks != fork_count()) {
    auto fresh = std::make_unique<Slot>();
    if (current.compare_exchange_strong(slot, fresh.get())) slot = fresh.release();
  }
  const Locked lock(slot->mutex);
  std::shared_ptr<T> object = slot->object.lock();
  if (object == nullptr && is_apart) object = slot->apart.lock();
  if (object == nullptr) (is_apart ? slot->apart : slot->object) = object = std::make_shared<T>();
  return object;
}

}  // namespace ashlar
