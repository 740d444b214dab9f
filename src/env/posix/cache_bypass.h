// A second way to a file's bytes, past the system's cache, for what is not in it and not worth a
// place there: small pieces that are seldom asked for, and whole files that their reader keeps
// (decisions/0033-misses-pass-the-system-cache.md). As misses show here, this is also where
// those that are worth a place have their surroundings fetched (env/posix/read_around.h).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "env/posix/cache_admission.h"
#include "env/posix/cached_pages.h"

namespace ashlar {

// The one of the process. Whoever asks often sees to it that it knows how full memory is, which
// takes a tenth of a millisecond some times a second.
//
// Threads: any.
CacheAdmission& process_cache_admission();

// How many pieces the calling thread has got from CacheBypass::read(), of whatever files.
uint64_t bypassing_reads();

// Ownership: of a second descriptor, once it is needed, and only while the process uses less than a
//            quarter of those that it may have.
// Threads:   any.
class CacheBypass {
 public:
  // `descriptor`: of the file, which is read through the cache there; it must outlive this.
  explicit CacheBypass(int descriptor) : cached_(descriptor) {}
  ~CacheBypass();
  CacheBypass(const CacheBypass&) = delete;
  CacheBypass& operator=(const CacheBypass&) = delete;

  // Fills [to, to + bytes) from `offset` on; blocks. False if the piece is to be read through the
  // cache: it is there, or large, or admitted, perhaps with its surroundings
  // (env/posix/read_around.h); the system can't tell what is cached or can't read past it; or
  // anything failed, which that read will then tell of.
  bool read(uint64_t offset, char* to, std::size_t bytes, CacheAdmission* admission);
  // Fills it with what the cache has from there, and with the rest from the device. False if it is
  // less than 4 MiB, or not of whole pages in file and memory; and if it can't be done, as above.
  bool read_to_keep(uint64_t offset, char* to, std::size_t bytes) const;
  // As File's.
  bool is_uncached(uint64_t offset, std::size_t bytes) const;

 private:
  static constexpr int kNotOpened = -1;
  static constexpr int kNone = -2;  // and never will be

  // The second descriptor, or kNone.
  int direct();

  const CachedPages cached_;
  std::atomic<int> direct_{kNotOpened};
  std::atomic<std::size_t> sector_bytes_{0};  // known before there is a second descriptor
};

}  // namespace ashlar
