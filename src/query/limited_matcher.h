// Applies the filter of one query to its documents, within limits on the total work.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ashlar/result.h"
#include "filter/filter.h"
#include "filter/filter_limits.h"

namespace ashlar {

// Threads: one at a time.
class LimitedMatcher {
 public:
  // A filter with up to this many conditions may examine any number of documents. For a larger one,
  // conditions times documents is limited.
  static constexpr std::size_t kFreeConditions = 1000;
  static constexpr std::size_t kMaximumConditionTests = 20'000'000;

  // Whether a wide regular expression is slow depends on whether RE2's DFA copes with it, so its
  // CPU time is measured. Matching may fall behind the allowed pace by kMaximumLagNs.
  static constexpr int64_t kAllowedNsPerByte = 1000;
  static constexpr int64_t kAllowedNsPerCondition = 10'000;
  static constexpr int64_t kMaximumLagNs = 500'000'000;

  explicit LimitedMatcher(const Filter& filter);

  // `text_bytes` is the document's length.
  //   kTooLarge  beyond these limits, or those of check_document_steps().
  Result<bool> matches(std::string_view key, const JsonValue& document, std::size_t text_bytes);
  // Whether a call of matches() has no effect on later ones.
  bool counts_nothing() const {
    return size_.conditions <= kFreeConditions && size_.pattern_width == 0;
  }

 private:
  const FilterNodePtr filter_;
  const FilterSize size_;
  std::size_t documents_ = 0;
  int64_t lag_ns_ = 0;
};

}  // namespace ashlar
