#include "wal/log_chain.h"

#include <algorithm>
#include <ranges>

namespace ashlar {

LogChain chain_segments(const std::vector<SegmentInfo>& segments) {
  LogChain chain;
  uint64_t newer_start = UINT64_MAX;  // of the generations after the segment
  const SegmentInfo* following = nullptr;
  for (const SegmentInfo& info : std::views::reverse(segments)) {
    const bool same = following != nullptr && following->generation == info.generation;
    if (following != nullptr && !same) newer_start = std::min(newer_start, following->start);
    const bool superseded = same && following->start == info.start;
    if (info.start >= newer_start || superseded) {
      chain.unused.push_back(info.number);
    } else {
      chain.links.push_back({info, std::min(info.end(), newer_start)});
    }
    following = &info;
  }
  std::ranges::reverse(chain.links);
  return chain;
}

}  // namespace ashlar
