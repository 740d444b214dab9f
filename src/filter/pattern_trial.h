// Finds out by a timed trial whether a filter's regular expressions are fast enough for a document.
#pragma once

#include <cstddef>
#include <cstdint>

#include "filter/filter.h"

namespace ashlar {

// The CPU time that a trial may take.
inline constexpr int64_t kPatternTrialNs = 500'000'000;
inline constexpr int64_t kPatternTrialNsPerByte = 20;

// A wide expression takes a few nanoseconds per byte while RE2's DFA copes with it, and time in
// proportion to its width otherwise. A match cannot be interrupted, so the trial matches the
// strings in short pieces, ignores the results, and gives up when its time is over. `text_bytes` is
// the document's length.
bool patterns_are_fast(const FilterNode& filter, const JsonValue& document, std::size_t text_bytes);

}  // namespace ashlar
