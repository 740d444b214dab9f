// What log segments that become value files have in memory.
#pragma once

#include <atomic>
#include <cstddef>
#include <thread>
#include <vector>

#include "base/huge_buffer.h"
#include "compaction/job_context.h"
#include "memtable/memtable.h"
#include "wal/log_writer.h"

namespace ashlar {

// Copies a memtable's large values to where its log has them, segment by segment. Taking that much
// fresh memory can be most of what a flush does: another thread begins with it at once, and whoever
// calls finish() does the rest together with it.
//
// Ownership: `values`, by their place in the log, must outlive it.
// Threads:   one at a time.
class SegmentImages {
 public:
  SegmentImages(const JobContext& context, std::vector<SegmentInfo> segments,
                const std::vector<LoggedValue>& values, PageSize pages);
  ~SegmentImages();
  SegmentImages(const SegmentImages&) = delete;
  SegmentImages& operator=(const SegmentImages&) = delete;

  // One for each segment, whose first block is left to the caller; empty if it may not be kept in
  // memory, or there is none.
  std::vector<HugeBuffer> finish();

 private:
  void fill_some();
  void fill(const SegmentInfo& segment, HugeBuffer* image) const;

  const std::vector<SegmentInfo> segments_;
  const std::vector<LoggedValue>& values_;
  std::vector<HugeBuffer> images_;
  std::atomic<std::size_t> next_{0};  // segment that nobody fills yet
  std::thread other_;
};

}  // namespace ashlar
