// The large values that a merge takes out of their files.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/entry.h"
#include "base/value_pointer.h"
#include "compaction/merge_job.h"
#include "table/format/memory_reservation.h"
#include "table/values/value_windows.h"

namespace ashlar {

// Passes entries on in their order, with the values themselves where the plan empties their files.
// Behind a value that is not in memory entries are held back for a while, so that the disk is asked
// for many at once (docs/internals/OPTIMIZATIONS.md).
//
// Ownership: context, plan and report must outlive it.
// Threads:   one at a time.
class ValueMover {
 public:
  using Write = std::function<Status(const EntryView&)>;

  ValueMover(const JobContext& context, const MergePlan& plan, JobReport* report, Write write);

  // Has the entry written, now or by a later call. Blocks. Errors of `write` and of
  // ValueFile::read, whose file is noted as damaged then; kAborted when the database closes.
  Status add(const EntryView& entry);
  // Has all written that was added. The same errors.
  Status drain();

 private:
  struct Move {
    EntryView entry;
    const StoredValueFile* file = nullptr;  // null: the entry stays as it is
    ValuePointer pointer{};

    bool reads_disk() const { return file != nullptr && !file->reader->resident(); }
  };

  Result<Move> plan_move(const EntryView& entry) const;
  // Keeps a copy; false if there is no room.
  bool hold(Move move);
  void read_ahead() const;
  Status write(const Move& move);
  // Until the next call.
  Result<std::string_view> value_of(const Move& move);

  const JobContext& context_;
  const MergePlan& plan_;
  JobReport& report_;
  const Write write_;

  std::vector<Move> held_;
  std::string held_bytes_;         // their keys and values; never outgrows what it has reserved
  std::size_t awaited_bytes_ = 0;  // what is read for them, about
  MemoryReservation memory_;
  ValueWindows windows_;
  std::string value_;
};

}  // namespace ashlar
