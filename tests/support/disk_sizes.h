// Capacities for a simulated disk.
#pragma once

#include <cstdint>

namespace ashlar {

// So small that it counts as nearly full: the WAL of a new database has its usual sizes at once.
inline constexpr uint64_t kTightDiskBytes = (uint64_t{2} << 30) - 4096;

}  // namespace ashlar
