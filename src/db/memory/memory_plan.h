// The memory budget: how large it is, how it is divided, and what of it a small disk allows for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "ashlar/status.h"
#include "base/limits.h"
#include "version/image_bytes.h"

namespace ashlar {

// A database with fewer bytes keeps smaller files, and fewer of them open.
inline constexpr uint64_t kSmallDatabaseBytes = uint64_t{2} << 20;

// kInvalidArgument if less than Options::kMinimumMemoryBudget is wanted.
Status check_memory_budget(std::optional<std::size_t> wanted);

// What Options::memory_budget says of a process that may use `process_bytes` (0: not known).
std::size_t choose_memory_budget(std::optional<std::size_t> wanted, uint64_t process_bytes);

// Bytes, all derived from the budget; fixed while the database is open.
struct MemoryPlan {
  // `volume_bytes`: the size of the file system. Of a small one, memtables, log and tables take
  // small parts: what waits in the log and what a merge needs for a while is then a small part of
  // it too.
  explicit MemoryPlan(std::size_t budget, uint64_t volume_bytes = UINT64_MAX);

  std::size_t memtable_bytes;            // of each memtable
  std::size_t ring_bytes;                // of the log's ring, a power of two
  std::size_t segment_bytes;             // of a log segment
  uint64_t memtable_log_bytes;           // of the log of one memtable, about
  uint64_t huge_value_bytes;             // of the huge values of one memtable, about
  std::size_t ballast_bytes;             // of the disk, at least (db/log/ballast_plan.h)
  std::size_t table_bytes;               // at which tables are cut
  std::size_t largest_table_bytes;       // the same where keys are long
  std::size_t value_file_bytes;          // at which value files are cut
  std::size_t metadata_allowance_bytes;  // of MemoryUse::kMetadata, before caches shrink for it
  std::size_t merge_buffer_bytes;        // of each input of a merge
  std::size_t cache_bytes;               // for images and caches, whatever memtables take
  std::size_t minimum_page_cache_bytes;  // of that, where much is not in memory
  // How many runs are waited for before they are distributed. Each is one more place to look for a
  // key, which is cheap while all of them are in memory; and the more are distributed at once, the
  // less is rewritten.
  int runs_before_distribution;

  // For images and caches together, while memtables take so much.
  std::size_t bytes_for_files(std::size_t of_memtables) const;
  // The same, less what any writer is about to take.
  std::size_t bytes_beside_writer(std::size_t of_memtables) const;
  // Of that, for images, where those of all files would take `wanted`: nearly all if they fit; less
  // the more is missing, and so sooner for value files than for tables
  // (docs/internals/decisions/0035-images-have-what-memtables-leave.md).
  std::size_t bytes_for_images(const ImageBytes& wanted, std::size_t of_memtables) const;
  // For the caches of pages and of values, while images and memtables take so much.
  std::size_t bytes_for_caches(std::size_t of_images, std::size_t of_memtables) const;
  // What images and caches give up while table bounds and range tombstones take so much. Four times
  // the excess: compactions, range scans and the manifest need buffers in proportion to it.
  std::size_t excess_metadata_bytes(std::size_t of_metadata) const {
    return of_metadata > metadata_allowance_bytes ? 4 * (of_metadata - metadata_allowance_bytes)
                                                  : 0;
  }
  // As many as a memtable's log has, so that none is made anew. `padded`: commits wait for the
  // disk.
  std::size_t spare_segments(bool padded) const {
    return (padded ? memtable_log_bytes : memtable_bytes) / segment_bytes + 2;
  }
  // Whether segments may be twice as long, and a memtable's log has several even then.
  bool has_many_segments() const {
    return 2 * segment_bytes <= kMaximumLogSegmentBytes && memtable_bytes >= 8 * segment_bytes;
  }
};

}  // namespace ashlar
