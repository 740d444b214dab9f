// CPU time, for limits on work. Unlike a wall clock, it does not depend on how busy the machine is.
#pragma once

#include <cstdint>
#include <ctime>

namespace ashlar {

// Used by the calling thread since it started. A system call.
inline int64_t thread_cpu_ns() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
}

}  // namespace ashlar
