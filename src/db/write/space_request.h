// A write that has found the disk full.
#pragma once

#include <cstddef>
#include <cstdint>

#include "db/write/commit.h"
#include "db/write/latest_state.h"

namespace ashlar {

// The writer retries for as long as SpaceSearch::advance() finds something to do for its request.
struct SpaceRequest {
  std::size_t commit_bytes = 0;
  bool frees_space = false;  // see shrinks_data(); it may use the WAL's reserve
  bool deletes_ranges = false;
  bool is_huge_value = false;

  // How far the search has come.
  std::size_t step = 0;
  uint64_t deadline_ns = 0;  // monotonic; 0 before the first step
};

// Whether the commit leads to less data. Besides deletions, it may update the head of a
// collection that loses elements, bring the expiry of an unchanged value forward, and set a guest's
// receipt or a job's record.
bool shrinks_data(const Commit& commit, const LatestState& latest);

}  // namespace ashlar
