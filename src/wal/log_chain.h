// Which segment files make up the WAL.
#pragma once

#include <cstdint>
#include <vector>

#include "wal/log_format.h"

namespace ashlar {

// A segment and how far the log goes on in it: to its end, or to where a newer generation starts.
struct ChainLink {
  SegmentInfo info;
  uint64_t end = 0;
};

struct LogChain {
  std::vector<ChainLink> links;  // oldest first
  std::vector<uint64_t> unused;  // numbers of segments that hold nothing of the WAL
};

// `segments` are sorted by number. Applies [LOG-8] of log_reader.cc.
LogChain chain_segments(const std::vector<SegmentInfo>& segments);

}  // namespace ashlar
