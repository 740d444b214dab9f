// A range as most are: through settled records in memory, with a newer entry here and there
// (docs/internals/OPTIMIZATIONS.md).
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/range.h"
#include "compaction/merging_iterator.h"
#include "read/expiry_clock.h"
#include "table/settled_reader.h"
#include "version/version.h"

namespace ashlar {

// Nothing is merged or copied ahead: a settled record is shown as it is decoded, if it comes before
// the first of the newer entries. Where that does not pay, or more is to be considered, the walk
// gives up, and says where merging has to go on. It knows nothing of range tombstones, and
// gives up at the head of a collection.
//
// Ownership: the version and the merging iterator must outlive it.
// Threads:   one at a time.
class SettledWalk {
 public:
  enum class Outcome : unsigned char { kShown, kEnded, kGivenUp };
  // What a walk is about. `to`, empty if there is no end, must outlive it.
  struct Wanted {
    std::string_view from;
    std::string_view to;
    uint64_t limit;
    SequenceNumber visible;
    uint64_t now_ms;
    const ExpiryClock* clock = nullptr;  // is told of expired entries
  };

  // The children of `merged` are those of memtables, which show only what is visible, and then of
  // the version's levels. They are borrowed: behind a walk it must be sought.
  SettledWalk(const Version& version, const MergingIterator& merged)
      : version_(version), merged_(merged) {}

  // Shows the first live entry, until the next call. If it gives up, all of the range is left.
  Outcome begin(const Wanted& wanted, Entry* entry);
  // The one behind *entry, which was the last to be shown. If it gives up, rest() is left.
  Outcome find_next(Entry* entry);
  // The same in a few instructions; false, and nothing has changed, where it takes more.
  bool step(Entry* entry) { return settled_.take(entry); }

  // Why a walk has ended, if not at the end of its range; no other may follow then.
  const Status& status() const { return status_; }
  // Of the entry that was shown.
  uint64_t expires_at_ms() const { return expires_at_ms_; }
  // The key from which on nothing was shown or passed.
  const std::string& rest() const { return rest_; }
  // Since begin(): keys that were passed as deleted or expired, and what
  // MergingIterator::switches() would say, about.
  uint64_t dead() const { return dead_; }
  uint64_t switches() const { return switches_; }

 private:
  // Each of their entries is compared with those of all the others.
  static constexpr std::size_t kMostNewer = 4;

  // A memtable, or a level other than the oldest.
  struct Newer {
    EntryIterator* child = nullptr;
    const EntryView* entry = nullptr;  // null at its end
    bool arrived = false;              // within seek()
  };

  // False where the walk has to give up.
  bool open_settled(std::string_view key);
  bool seek(std::string_view key);
  bool look_at_settled(Entry* settled);
  // False behind an error.
  bool note_entry(Newer* newer);
  bool pass_key(Newer* newer);
  bool pass_first_newer();

  void choose_first_newer();
  Outcome give_up_at(std::string_view key);
  Outcome give_up_behind(std::string_view key);

  const Version& version_;
  const MergingIterator& merged_;
  Wanted wanted_{};
  std::size_t table_ = 0;  // of the oldest level: the one that settled_ reads
  std::array<Newer, kMostNewer> places_;
  std::span<Newer> newer_;        // of those, the newest first
  Newer* first_newer_ = nullptr;  // by key, and of those the newest; null if none has an entry
  bool is_behind_first_newer_ = false;
  uint64_t newer_in_a_row_ = 0;
  uint64_t expires_at_ms_ = 0;
  uint64_t dead_ = 0;
  uint64_t switches_ = 0;
  uint32_t debt_ = 0;   // of walks that were given up, in ranges
  uint64_t looks_ = 0;  // at settled records since begin(), those of step() aside
  std::string rest_;
  Status status_;
  SettledReader settled_;
};

}  // namespace ashlar
