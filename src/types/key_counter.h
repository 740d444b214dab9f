// The exact number of keys in a database.
#pragma once

#include <array>
#include <cstdint>

#include "base/mutex.h"
#include "types/store.h"

namespace ashlar::redis {

// No counter is stored, because blind writes and expiry could not maintain one. Keys are counted by
// a scan, except in fully compacted SSTables that nothing newer overlaps, whose summaries give
// their number. A count is reused until the next commit, or until one of its keys expires.
//
// Threads: any.
class KeyCounter {
 public:
  // `validates_reads`: other commits can come before the transaction's own, so it has to scan the
  // database to detect a conflict.
  Result<uint64_t> count(Store& store, int database, bool validates_reads);

  struct Count {
    uint64_t keys = 0;
    uint64_t sequence = 0;
    // The times at which it is right: [from_ms, until_ms).
    uint64_t from_ms = 0;
    uint64_t until_ms = 0;
    uint64_t epoch = 0;  // a replica's database may be replaced by another at the same sequence
  };

 private:
  Mutex mutex_;
  std::array<Count, kDatabaseCount> counts_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
