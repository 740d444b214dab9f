// The positions that the cursors of SCAN stand for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <unordered_map>

#include "base/mutex.h"

namespace ashlar::redis {

// Clients treat a cursor as a number, so it cannot hold a key. It is a random number below 2^53
// instead, which this table maps to the key at which the scan goes on.
//
// A cursor is spent once the client has used the next one. A full table drops spent cursors first,
// so a running scan needs two entries however long it is, and cannot push out a slower one. Only
// new scans can: the table then drops the cursor that has waited longest.
//
// Threads: any.
class ScanCursors {
 public:
  static constexpr std::size_t kMaximumBytes = std::size_t{16} << 20;

  // The empty key, which is the start, for 0 and for a cursor that is not in the table.
  std::string position_of(uint64_t cursor);
  // A new cursor, which follows `previous`.
  uint64_t add(uint64_t previous, std::string position);
  // Reports that the scan has ended with this cursor.
  void finish(uint64_t cursor);

 private:
  // What an entry takes in a list and in the map, without the bytes of its position.
  static constexpr std::size_t kEntryBytes = 160;

  struct Entry {
    uint64_t cursor = 0;
    uint64_t previous = 0;
    std::string position;
    bool is_spent = false;
  };
  using Queue = std::list<Entry>;

  // Moves the cursor's entry to the end of a queue. Null if there is none.
  const Entry* requeue(uint64_t cursor, bool is_spent) ASHLAR_REQUIRES(mutex_);
  void drop_one() ASHLAR_REQUIRES(mutex_);

  Mutex mutex_;
  Queue waiting_ ASHLAR_GUARDED_BY(mutex_);
  Queue spent_ ASHLAR_GUARDED_BY(mutex_);
  std::unordered_map<uint64_t, Queue::iterator> entries_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::redis
