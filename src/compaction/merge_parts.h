// A merge of runs, done a part of the keys at a time.
//
// What a merge writes takes room, on the disk and in memory, beside what it reads, until it is
// published; and only then readers gain by it. So a large one is cut at keys that no table of a run
// reaches across, which flushes see to (run_borders.h).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "compaction/merge_job.h"

namespace ashlar {

// Threads: one at a time. No other merge may run between the parts of one.
class MergeParts {
 public:
  // A part is to have at least so many bytes of input, and a twelfth of all of it.
  explicit MergeParts(uint64_t least_bytes = uint64_t{8} << 20) : least_bytes_(least_bytes) {}

  // Takes a merge apart, and returns its first part: all of it, if it is small or can't be cut.
  MergePlan begin(MergePlan plan);
  // The next part of what was begun, in the current version; nothing if there is none, or the one
  // before it was not done. Runs that were flushed meanwhile are left alone.
  std::optional<MergePlan> next(const std::shared_ptr<const Version>& version);
  bool has_more() const { return !parts_.empty(); }
  void give_up() { parts_.clear(); }

 private:
  struct Part {
    std::string lower;
    std::string upper;  // empty: no end
  };

  const uint64_t least_bytes_;
  std::deque<Part> parts_;  // that are left, in the order of keys
  // What all parts have in common.
  MergePlan common_;
  uint64_t newest_run_ = 0;
  uint64_t newest_table_ = 0;  // a bottom with a higher number was settled by a flush meanwhile
  std::map<uint64_t, MergePlan::Target> targets_;  // by the number of the partition
  // What happens to others, which came meanwhile: all that there were settle, if there were any.
  bool others_settle_ = false;
};

}  // namespace ashlar
