// An object that each thread keeps from one call to the next.
#pragma once

#include <cstddef>
#include <memory>

#include "base/thread_end.h"

namespace ashlar {

// The thread's first call of get() makes the object; it is gone with the thread.
template <typename Object>
class KeptByThread {
 public:
  // Null behind the object's end: what else belongs to the thread, or to the program, is destroyed
  // later and may still call.
  static Object* get() {
    Kept& kept = this_threads();
    if (kept.object == nullptr) [[unlikely]]
      make();
    return kept.object;
  }

 private:
  // Without a destructor, so that it can be asked as long as the thread runs.
  struct Kept {
    Object* object = nullptr;
    bool has_ended = false;
    alignas(Object) std::byte storage[sizeof(Object)]{};
  };

  static void make() {
    Kept& kept = this_threads();
    if (kept.has_ended) return;
    kept.object = ::new (kept.storage) Object{};
    ThreadEnd::call<destroy>();
  }
  static void destroy() {
    Kept& kept = this_threads();
    kept.has_ended = true;
    std::destroy_at(std::exchange(kept.object, nullptr));
  }
  static Kept& this_threads() {
    thread_local constinit Kept kept{};
    return kept;
  }
};

}  // namespace ashlar
