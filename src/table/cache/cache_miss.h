// What kind of miss of the ValueCache a read turns out to be.
#pragma once

#include <cstdint>

#include "env/posix/cache_bypass.h"
#include "table/cache/value_cache.h"

namespace ashlar {

// Made before a file is read, and asked behind that. Nothing blocks.
//
// Threads: the one that reads.
class CacheMiss {
 public:
  ValueCache::Occasion occasion() const {
    return bypassing_reads() == before_ ? ValueCache::Occasion::kMissed
                                        : ValueCache::Occasion::kBypassed;
  }

 private:
  const uint64_t before_ = bypassing_reads();
};

}  // namespace ashlar
