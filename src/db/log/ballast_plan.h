// How much disk space is set aside, so that data can still be deleted when the disk is full.
#pragma once

#include <cstddef>
#include <cstdint>

#include "read/read_view.h"

namespace ashlar {

// The bytes of the view's SSTables, value files and memtables.
uint64_t stored_bytes_of(const ReadView& view);

// Whether a disk with so much room keeps full reserves even for the smallest database.
bool is_nearly_full(uint64_t room_bytes);

struct BallastPlan {
  // `unwritten_bytes`: what the WAL can still add to the memtables without taking more space.
  BallastPlan(const ReadView& view, std::size_t memtable_bytes, uint64_t unwritten_bytes);

  // The size of the ballast file, if it and the free space have `room_bytes` together. The file has
  // its full size only on a disk that is nearly full.
  uint64_t file_bytes(uint64_t room_bytes) const;

  uint64_t table_job_bytes = 0;  // for the output of one flush, or of a purge that moves no values
  uint64_t job_bytes = 0;        // for the output of one flush or purge
  uint64_t deletion_bytes = 0;   // for deletions in the WAL and in SSTables, until they are purged
  uint64_t manifest_bytes = 0;   // for the manifest edit that removes whole files
};

}  // namespace ashlar
