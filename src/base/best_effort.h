// Optional work, which is skipped when memory runs out.
#pragma once

#include <new>

namespace ashlar {

// Returns false if `work` threw std::bad_alloc. Other exceptions pass through.
template <typename Work>
bool best_effort(const Work& work) {
  try {
    work();
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

}  // namespace ashlar
