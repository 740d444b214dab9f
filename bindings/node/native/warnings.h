// Keeps the library's warnings on a JavaScript thread, until lib/warnings.js takes them.
#pragma once

#include <utility>
#include <vector>

#include "ashlar/warnings.h"

namespace ashlar::node {

inline std::vector<Warning>& kept_warnings() {
  static thread_local std::vector<Warning> kept;
  return kept;
}

inline void keep_warnings(const std::vector<Warning>& warnings) {
  if (!warnings.empty())
    kept_warnings().insert(kept_warnings().end(), warnings.begin(), warnings.end());
}

}  // namespace ashlar::node
