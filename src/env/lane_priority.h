// Which background work runs at a lower priority.
#pragma once

#include "env/env.h"

namespace ashlar {

// Writers never wait for what these do, or seldom: they give way to the application's threads
// (docs/internals/decisions/0023-writers-leave-readers-their-processor.md).
constexpr bool gives_way(Lane lane) {
  return lane == Lane::kCompaction || lane == Lane::kMaintenance;
}
inline constexpr int kNiceness = 5;

}  // namespace ashlar
