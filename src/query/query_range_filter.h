// A query's filter, for the validation of the range that the query has scanned.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "document/json_parts.h"
#include "query/limited_matcher.h"
#include "txn/transaction_state.h"

namespace ashlar {

// It parses the filter only when a key in the range has changed.
//
// Threads: one at a time.
class QueryRangeFilter : public RangeFilter {
 public:
  explicit QueryRangeFilter(std::string_view filter) : text_(filter) {}
  explicit QueryRangeFilter(const Filter& filter) : filter_(filter) { use(filter); }

  Form form() const override { return {filter_ ? filter_->to_json() : text_}; }
  bool may_pass(std::string_view key, std::string_view value) override;

 protected:
  // Narrows the filter further. It is called for matches only.
  virtual bool may_be_used(std::string_view /*key*/, std::string_view /*value*/) { return true; }

 private:
  void use(const Filter& filter);

  const std::string text_;
  const std::optional<Filter> filter_;  // in place of the text
  std::optional<LimitedMatcher> matcher_;
  WantedParts wanted_;
  std::size_t examined_bytes_ = 0;
};

// [TXN-8] While it exists, the transaction's new ranges count only with the filter's matches.
class FilteredReads {
 public:
  FilteredReads(TransactionState& transaction, std::string_view filter)
      : transaction_(transaction) {
    transaction.filter_ranges(std::make_shared<QueryRangeFilter>(filter));
  }
  ~FilteredReads() { transaction_.filter_ranges(nullptr); }
  FilteredReads(const FilteredReads&) = delete;
  FilteredReads& operator=(const FilteredReads&) = delete;

 private:
  TransactionState& transaction_;
};

}  // namespace ashlar
