#include "env/posix/read_around.h"

#include <fcntl.h>

namespace ashlar {

void read_around(const CachedPages& pages, uint64_t offset, CacheAdmission* admission) {
  const uint64_t from = offset - offset % kSurroundingsBytes;
  const uint64_t cached = pages.bytes_among(from, kSurroundingsBytes).value_or(0);
  if (cached == 0 || !admission->take_room(kSurroundingsBytes - cached)) return;
  // Without effect at worst.
  (void)posix_fadvise(pages.descriptor(), static_cast<off_t>(from), kSurroundingsBytes,
                      POSIX_FADV_WILLNEED);
}

}  // namespace ashlar
