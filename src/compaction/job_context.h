// What flushes and merges need of the engine, which is above them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <vector>

#include "ashlar/options.h"
#include "base/limits.h"
#include "version/version_set.h"

namespace ashlar {

inline constexpr std::size_t kEntriesBetweenStopChecks = 4096;
// About what an SSTable or value file takes however little it holds.
inline constexpr uint64_t kFileOverheadBytes = 3 * kPageBytes;

struct JobContext {
  Env& env;
  VersionSet& versions;
  MemoryBudget& budget;
  Compression compression;        // of tables that settle at the bottom
  std::size_t table_bytes;        // tables are cut at about this size
  std::size_t least_table_bytes;  // of a run, whose tables are smaller, to be merged in parts
  std::size_t buffer_bytes;       // of each input that is read from disk

  // Sequences that must stay readable, ascending.
  std::function<std::vector<SequenceNumber>()> snapshots;
  std::function<uint64_t()> now_ms;
  // Whether a new table of about this size may stay in memory whole.
  std::function<bool(std::size_t bytes)> may_keep_image;
  // Whether the system's cache has room for files that do not stay in memory.
  std::function<bool()> fits_system_cache;
  // Value files that commits not yet in tables point to.
  std::function<std::set<uint64_t>()> pending_value_files;
  // Makes the version the one that readers see.
  std::function<void(std::shared_ptr<const Version>)> publish;
  // Set when the database closes: jobs end in kAborted. They look once in
  // kEntriesBetweenStopChecks.
  const std::atomic<bool>& stopping;
  // Is offered the large values that are flushed; may be null.
  ValueCache* value_cache = nullptr;
  // Values of so many bytes or more go to value files.
  std::size_t large_value_bytes = kLargeValueBytes;
  // Compactions may cut tables this large instead, if keys are long (metadata_limits.h).
  std::size_t largest_table_bytes = 0;
  std::size_t value_file_bytes = kMaximumValueFileBytes;  // value files are cut at this size
  // Whether writers have left so much since a merge began that the next one is due: an optional one
  // then leaves the rest of its values where they are. Asked for each value.
  std::function<bool()> is_in_the_way = [] { return false; };
  // Whether there were gets or ranges since it was last asked, or the merge began.
  std::function<bool()> others_have_read = [] { return false; };
  // Gets the expiry field of each entry that is dropped, or becomes a tombstone, as expired.
  std::function<void(uint64_t)> note_expired = [](uint64_t) {};
};

// What a job did, for statistics and events.
struct JobReport {
  uint64_t bytes_read = 0;
  uint64_t bytes_written = 0;
  uint64_t entries_read = 0;
  uint64_t entries_written = 0;
  uint64_t shared_segments = 0;  // of the log, that are value files now
  bool settled = false;          // of a flush: its tables, or its last ones, need no merge
  bool met_damage = false;       // in an input, which has been told of it

  // Tells the input, a StoredFile, if what came of reading it is a sign of damage.
  template <typename Input>
  void note_damage_of(const Input& input, const Status& read) {
    if (!read.is(StatusCode::kCorruption) && !read.is(StatusCode::kIoError)) return;
    input.note_damage(true);
    met_damage = true;
  }
};

}  // namespace ashlar
