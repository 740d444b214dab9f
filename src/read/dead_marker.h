// Marks what the deletions of commits hide in tables; see table/dead_marks.h.
//
// Finding a key in tables takes four lines of memory, each of which names the next one: three
// times as long as the rest of a deletion. So deletions wait in the memtable until there are some,
// and are looked for side by side.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/epoch.h"
#include "read/read_view.h"

namespace ashlar {

// Where in the active memtable the commits lie whose deletions have marked nothing yet.
//
// Threads: the holder of the commit lock.
class UnmarkedCommits {
 public:
  // So many operations are worth marking together.
  static constexpr std::size_t kOperations = 16;

  struct Extent {
    uint32_t begin;  // places in the arena
    uint32_t end;
  };

  // One with deletions, of so many operations in all; not while are_due().
  void add(std::size_t begin, std::size_t end, std::size_t operations) {
    extents_[count_++] = {static_cast<uint32_t>(begin), static_cast<uint32_t>(end)};
    operations_ += operations;
  }
  bool are_due() const { return operations_ >= kOperations; }

 private:
  friend class DeadMarker;

  std::array<Extent, kOperations> extents_;
  std::size_t count_ = 0;
  std::size_t operations_ = 0;
};

// Takes such commits under the commit lock, and needs no lock to mark.
//
// [DEAD-2] The tables are those of a view in whose active memtable the deletions are, so that
//          nothing in them is newer [VIEW-1]; a later one may hold what was set again behind them.
class DeadMarker {
 public:
  // Under the commit lock; leaves *commits empty. From here on the view is held, so that nothing is
  // freed: to be followed by mark() soon.
  void take(const std::atomic<const ReadView*>& view, UnmarkedCommits* commits) noexcept;
  // Nothing if nothing was taken. Reads no file. Where memory runs out, the rest stays unmarked:
  // the commits have happened, and must not be reported as failed.
  void mark() noexcept {
    if (guard_) mark_and_leave();
  }

 private:
  void mark_and_leave() noexcept;
  void mark_all();

  std::optional<EpochGuard> guard_;
  const ReadView* view_ = nullptr;
  UnmarkedCommits commits_;
};

}  // namespace ashlar
