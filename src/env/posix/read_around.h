// Fills a system's cache that has room sooner than single misses would
// (docs/internals/decisions/0020-the-system-caches-what-has-no-room.md).
#pragma once

#include <cstddef>
#include <cstdint>

#include "env/posix/cache_admission.h"
#include "env/posix/cached_pages.h"

namespace ashlar {

// They begin at multiples of this, which is as much as one advice fetches as a rule.
inline constexpr std::size_t kSurroundingsBytes = std::size_t{128} << 10;

// For a piece at `offset` that the cache lacks: has it fetch the piece's surroundings, if some of
// them were wanted before and `admission` has room. Waits for memory, not for the device.
//
// Threads: any.
void read_around(const CachedPages& pages, uint64_t offset, CacheAdmission* admission);

}  // namespace ashlar
