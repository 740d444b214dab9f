#include "txn/prefetched_reads.h"

#include "base/mutants.h"

namespace ashlar {

ReadRange* PrefetchedReads::stand_in_for(ReadRange* recorded) {
  return &ranges_.emplace_back(recorded, *recorded, *recorded).widened;
}

void PrefetchedReads::end_step() {
  for (Range& range : ranges_) {
    if (range.widened == range.last) continue;
    range.last = range.widened;
    withhold([recorded = range.recorded, copy = range.last] { *recorded = copy; });
  }
  ranges_.remove_if([](const Range& range) { return range.last.is_closed; });
  ++steps_;
}

void PrefetchedReads::record(uint64_t steps) {
  if (ASHLAR_MUTANT("last-used-row-not-recorded")) --steps;
  for (const auto& [before, record] : withheld_) {
    if (before == 0 || before < steps) record();
  }
  withheld_.clear();
}

}  // namespace ashlar
