// What a merge into the bottom would drop of tables, as far as is known without reading them.
#pragma once

#include <cstdint>

#include "version/stored_file.h"

namespace ashlar {

// Counts in entries, and in bytes of keys and values, wherever these lie: a few large values may be
// most of what a table stands for. Nothing is counted that a snapshot may still see.
//
// Threads: one at a time.
class Garbage {
 public:
  // `oldest_snapshot`: kMaximumSequence if there is none.
  Garbage(uint64_t now_ms, SequenceNumber oldest_snapshot)
      : now_ms_(now_ms), oldest_snapshot_(oldest_snapshot) {}

  void add(const StoredTable& table);

  // Whether more than this share is garbage in itself: tombstones, and what has expired.
  bool exceeds(double share) const { return is_more(tombstones_, share); }
  // The same without tombstones.
  bool expired_exceeds(double share) const { return is_more(0, share); }
  // Whether large values that newer deletions hide are more than this share of the bytes, and worth
  // a merge at all. Those may still be in a memtable. Known of tables that are in memory only
  // (table/dead_marks.h).
  bool deleted_values_exceed(double share) const;

 private:
  bool is_more(double tombstones, double share) const {
    return tombstones + expired_entries_ > share * entries_ || expired_bytes_ > share * bytes_;
  }

  const uint64_t now_ms_;
  const SequenceNumber oldest_snapshot_;
  double entries_ = 0;
  double tombstones_ = 0;
  double expired_entries_ = 0;
  double bytes_ = 0;
  double expired_bytes_ = 0;
  double deleted_value_bytes_ = 0;
};

}  // namespace ashlar
