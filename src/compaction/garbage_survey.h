// Estimates by sampling how much space a purge (purge_job.h) or a flush would free.
#pragma once

#include <cstdint>
#include <set>

#include "compaction/liveness.h"

namespace ashlar {

struct TableGarbage {
  double bytes = 0;       // in the SSTable, and in the large values that it points to
  double kept_bytes = 0;  // of the SSTable, which a purge has to write
};

// Reads a few pages, or up to 256 if those leave doubt. With `is_thorough`, finding no garbage
// does. Reads the whole SSTable if a few of its entries point to most of its bytes.
Result<TableGarbage> survey_table(const Liveness& liveness, const StoredTable& table,
                                  bool is_thorough);

// Huge values count with their full length.
struct MemtableGarbage {
  uint64_t bytes = 0;           // of deleted and expired keys
  uint64_t expiring_bytes = 0;  // of the other entries that have a deadline
  uint64_t next_expiry_ms = UINT64_MAX;
};

MemtableGarbage survey_memtables(const Liveness& liveness);

// What a flush would keep of the memtables, without huge values.
struct LiveMemtableBytes {
  uint64_t lasting_bytes = 0;
  uint64_t expiring_bytes = 0;  // of entries that have a deadline
  uint64_t next_expiry_ms = UINT64_MAX;
};

// Stops once the lasting bytes exceed `enough_bytes`, which also sets the precision.
LiveMemtableBytes survey_live_bytes(const Liveness& liveness, uint64_t enough_bytes);

struct SparseValueFiles {
  std::set<uint64_t> files;
  std::set<uint64_t> tables;  // that point into the files
  double garbage_bytes = 0;
};

// The emptiest value files with at least `share` of garbage, as many as have `most_live_bytes` of
// live values, but at least one. None if rewriting their SSTables costs too much for that share.
SparseValueFiles find_sparse_value_files(const Version& version, double share,
                                         uint64_t most_live_bytes);

}  // namespace ashlar
