// Limits on the size of a filter and on the work that it causes for one document.
#pragma once

#include <cstddef>
#include <string_view>

#include "ashlar/result.h"
#include "filter/filter.h"
#include "filter/filter_source.h"

namespace ashlar {

// Counted after fold_equalities(); a list is one condition.
inline constexpr std::size_t kMaximumFilterConditions = 10'000;
// A step is one condition applied to one value, or one position of a regular expression applied to
// one byte. A document may take kMaximumDocumentSteps, or kFreeStepsPerByte for each of its bytes
// if that is more. Regular expressions may exceed that if they pass filter/pattern_trial.h.
inline constexpr std::size_t kMaximumDocumentSteps = 50'000'000;
inline constexpr std::size_t kFreeStepsPerByte = 64;

struct FilterSize {
  std::size_t conditions = 0;
  std::size_t pattern_width = 0;  // of all its regular expressions
};
FilterSize filter_size(const FilterNode& filter);

// Filter::parse() for a filter from a caller.
//   kTooLarge  more than kMaximumFilterConditions, or beyond a PatternBudget.
Result<Filter> parse_limited_filter(const FilterSource& source);

// To be called before matching. `size` is the filter's; `text_bytes` is the document's length.
//   kTooLarge  matching might take more steps than a document may.
Status check_document_steps(const FilterNode& filter, const FilterSize& size,
                            const JsonValue& document, std::size_t text_bytes);

}  // namespace ashlar
