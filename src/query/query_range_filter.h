// A query's filter, for the validation of the range that the query has scanned.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "document/json_parts.h"
#include "query/limited_matcher.h"
#include "txn/read_set.h"

namespace ashlar {

// It parses the filter only when a key in the range has changed.
//
// Threads: one at a time.
class QueryRangeFilter final : public RangeFilter {
 public:
  explicit QueryRangeFilter(std::string_view filter) : text_(filter) {}

  bool may_pass(std::string_view key, std::string_view value) override;

 private:
  const std::string text_;
  std::optional<LimitedMatcher> matcher_;
  WantedParts wanted_;
  std::size_t examined_bytes_ = 0;
};

}  // namespace ashlar
