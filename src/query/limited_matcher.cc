#include "query/limited_matcher.h"

#include <algorithm>
#include <string>

#include "base/cpu_time.h"
#include "base/immediate.h"
#include "base/try.h"
#include "filter/filter_folding.h"

namespace ashlar {

LimitedMatcher::LimitedMatcher(const Filter& filter)
    : filter_(fold_equalities(filter.shared_root())), size_(filter_size(*filter_)) {}

Result<bool> LimitedMatcher::matches(std::string_view key, const JsonValue& document,
                                     std::size_t text_bytes) {
  if (size_.conditions > kFreeConditions &&
      ++documents_ > kMaximumConditionTests / size_.conditions) {
    return Status::too_large("a filter with " + std::to_string(size_.conditions) +
                             " conditions may examine at most " + std::to_string(documents_ - 1) +
                             " documents; one with up to " + std::to_string(kFreeConditions) +
                             " has no such limit");
  }
  // A condition may look at every value, which takes less time than it took to parse that.
  ASHLAR_TRY(immediate::check_parse(text_bytes * size_.conditions / 4));
  ASHLAR_TRY(check_document_steps(*filter_, size_, document, text_bytes));
  if (size_.pattern_width <= kFreeStepsPerByte)
    return ashlar::matches(*filter_, document, PathRoot::kDocument, key);

  if (lag_ns_ > kMaximumLagNs) {
    return Status::too_large(
        "the filter's regular expressions take more than a microsecond per byte; simplify them");
  }
  const int64_t start_ns = thread_cpu_ns();
  const bool is_match = ashlar::matches(*filter_, document, PathRoot::kDocument, key);
  const int64_t allowed_ns = kAllowedNsPerByte * static_cast<int64_t>(text_bytes) +
                             kAllowedNsPerCondition * static_cast<int64_t>(size_.conditions);
  lag_ns_ = std::max<int64_t>(0, lag_ns_ + thread_cpu_ns() - start_ns - allowed_ns);
  return is_match;
}

}  // namespace ashlar
