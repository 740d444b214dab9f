// What to merge next: partitioned lazy levelling.
//
// Runs gather until there are so many as memory allows for; one merge then distributes them over
// the partitions. A partition's share becomes one more fragment, so that little is rewritten, until
// fragments are many, or large against the bottom, or full of garbage: then they are merged with
// it, in turns if many are due. Many tiny ones become one, and so do small partitions side by side.
// What is damaged stays as it is, with all runs if it is in one of them; the rest goes on.
// A byte is thus written about once for its run, once for its fragment and a small number of times
// for its bottom, however large the database is (Dayan and Idreos, "Dostoevsky", SIGMOD 2018).
#pragma once

#include <memory>
#include <optional>

#include "base/limits.h"
#include "compaction/merge_job.h"

namespace ashlar {

struct PickerState {
  uint64_t now_ms = 0;
  SequenceNumber oldest_snapshot = 0;  // kMaximumSequence if there is none
  // Nothing else is to be done: merge what a busy database would leave for later.
  bool idle = false;
  // Ranges look into the runs all the time: worth distributing more than one.
  bool scanned = false;
  int runs_before_distribution = kMinimumRunsBeforeDistribution;
  // At which tables are cut; 0 if small partitions are to stay as they are.
  uint64_t table_bytes = 0;
  // There is time and room to bring large values into the order of their keys, to compress them,
  // and to spend `saved_bytes`.
  bool may_order_values = false;
  // A merge has failed for want of room: smaller ones may succeed.
  bool lacks_room = false;
  // Values at rest are to be compressed.
  bool compress_values = false;
  // Leave runs for later nevertheless, until there are as many as a busy database has.
  bool runs_can_wait = false;
  // Together with `idle`: ranges pay for every table that a key may be in. Runs become fragments
  // first, if that is much less work than settling partitions with them, and even small fragments
  // are settled then, a partition at a time.
  bool ranges_pay = false;
  // By how much merges have written less than flushes since the database last came to rest. Where
  // there is time and room, so much may be written for the sake of a run or fragments that are too
  // small otherwise.
  uint64_t saved_bytes = 0;
  // Of which table bounds and range tombstones have shares (metadata_limits.h).
  std::size_t memory_budget = SIZE_MAX;
  // `table_bytes` is larger than usual, to keep table bounds within their share.
  bool has_long_keys = false;
  // The free disk space, once a merge has failed for want of it. A distribution that needs more
  // takes the oldest runs and only adds fragments; partitions are then compacted one at a time.
  uint64_t room_bytes = UINT64_MAX;
};

// Runs are distributed together or not at all: not, if one of them is damaged.
bool has_damaged_run(const Version& version);

// Whether the next merge is one of the runs.
bool distribution_is_due(const Version& version, const PickerState& state);

// The most urgent merge of `version`, or nothing if none is due. To plan a distribution it seeks in
// the runs, which may wait for the disk.
std::optional<MergePlan> pick_merge(std::shared_ptr<const Version> version,
                                    const PickerState& state);

// When to look again although nothing is written: the moment at which all expiring entries of some
// table have expired; 0 if none expires.
uint64_t next_expiry_ms(const Version& version);
// Whether some table has so many expired entries that an idle database would remove them.
bool has_expired_garbage(const Version& version, uint64_t now_ms);
// Whether so many bytes of large values have been deleted that an idle database would remove them,
// once the deletions are in tables.
bool has_deleted_values(const Version& version, const PickerState& state);

// Everything, into settled tables; nothing if there is nothing to gain. Large values stay where
// they are, but for those beside garbage: all of them at once would need as much room again.
std::optional<MergePlan> plan_full_merge(std::shared_ptr<const Version> version,
                                         const PickerState& state);

}  // namespace ashlar
