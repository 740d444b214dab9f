// What ranges read from: memtables, runs and partitions, merged; made once for many ranges.
#pragma once

#include <array>
#include <atomic>
#include <memory>

#include "base/recycled.h"
#include "base/sharded_counter.h"
#include "compaction/merging_iterator.h"
#include "read/pointed_values.h"
#include "read/read_view.h"
#include "read/settled_walk.h"

namespace ashlar {

// One for each memtable that has entries, and then one for each level, the newest first.
EntryIterators iterators_of(const ReadView& view, SequenceNumber visible, bool reverse);

// Ownership: holds the view, and with it every memtable and file that it reads.
// Threads:   one at a time.
class RangeSources final : public Recycled<RangeSources> {
 public:
  // `visible`: the sequence that is read at. `reusable`: they may be renewed.
  RangeSources(std::shared_ptr<const ReadView> view, SequenceNumber visible, bool reverse,
               bool reusable);
  // Without iterators, for a range that is refused.
  explicit RangeSources(std::shared_ptr<const ReadView> view);
  // Inlined, it would make the destructor of each empty pointer to one a call.
  [[gnu::noinline]] ~RangeSources() = default;

  const ReadView& view() const { return *view_; }
  PointedValues& values() { return values_; }
  MergingIterator& entries() { return entries_; }
  SettledWalk& walk() { return walk_; }

  bool is_reverse() const { return is_reverse_; }
  bool reusable() const { return reusable_ && entries_.status().ok() && walk_.status().ok(); }
  void give_up() { reusable_ = false; }
  // For another range, in the same direction. False if the active memtable can't be shown
  // any more as it was: then they are of no more use.
  bool renew(SequenceNumber visible);

 private:
  const std::shared_ptr<const ReadView> view_;
  const bool is_reverse_;
  bool reusable_;
  const bool lacks_active_;    // as it was empty
  const bool active_ascends_;  // and is shown as what does
  PointedValues values_;
  MergingIterator entries_;
  SettledWalk walk_;
};

// Each thread leaves the sources of its last range for its next one, as making them takes a sixth
// of a short range's time.
//
// Ownership: of what is left in it, and with it of views, until free().
// Threads:   any.
class SourcePool {
 public:
  // `current`: the view that ranges read.
  explicit SourcePool(const std::atomic<const ReadView*>& current) : current_(current) {}
  ~SourcePool() { free(nullptr); }
  SourcePool(const SourcePool&) = delete;
  SourcePool& operator=(const SourcePool&) = delete;

  // Whether to keep anything: only while all files are in memory, as what is kept could hold pages
  // that a cache needs for others.
  void enable(bool enabled) noexcept;

  // Of `view`, which the caller holds, at `visible`.
  std::unique_ptr<RangeSources> take(const ReadView& view, SequenceNumber visible, bool reverse);
  void put(std::unique_ptr<RangeSources> sources) noexcept;

  // Frees what is not of this view. To be called some time after another became the current one.
  void free(const ReadView* view) noexcept;

 private:
  struct alignas(64) Slot {
    std::unique_ptr<RangeSources> exchange(std::unique_ptr<RangeSources> other) noexcept {
      return std::unique_ptr<RangeSources>(sources.exchange(other.release()));
    }
    std::atomic<RangeSources*> sources{nullptr};
  };
  Slot& this_threads(bool reverse) {
    return slots_[2 * ShardedCounter::this_thread_shard() + (reverse ? 1 : 0)];
  }

  const std::atomic<const ReadView*>& current_;
  std::atomic<bool> enabled_{false};
  std::array<Slot, 2 * ShardedCounter::kShards> slots_;
};

}  // namespace ashlar
