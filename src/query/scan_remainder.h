// The part of a scan that a fallback replaces; see query/fallback_source.cc.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "index/index_set.h"
#include "query/plan.h"
#include "query/query_range_filter.h"

namespace ashlar {

// Bytes that ascend along the scan.
Result<std::string> position_in_scan(const PlanNode& scan, std::string_view values,
                                     std::string_view key);

// As a filter, it passes the matches in that part, as far as it was consumed.
//
// Ownership: shared with the transaction, which may outlive the query.
class ScanRemainder final : public QueryRangeFilter {
 public:
  using VisitEntry = std::function<Status(std::string position, std::string_view values)>;

  ScanRemainder(const PlanNode& scan, const auto& filter, std::string after)
      : QueryRangeFilter(filter), after_(std::move(after)) {
    scan_.access = scan.access;
    scan_.order = scan.order;
    if (scan.access != nullptr) scan.access->index->add_wanted_parts(&indexed_parts_);
  }

  // Nullopt stands for the end of the scan.
  void set_consumed(std::optional<std::string> position) { consumed_ = std::move(position); }
  // Visits each of the document's entries in the rest of the index.
  Status visit_entries(std::string_view key, std::string_view text, const VisitEntry& visit) const;
  Form form() const override;

 private:
  bool may_be_used(std::string_view key, std::string_view value) override;

  PlanNode scan_;
  WantedParts indexed_parts_;
  const std::string after_;
  std::optional<std::string> consumed_;
};

// The filter with that RangeFilter::form(). If its scan cannot be made again, it passes all
// matches.
std::shared_ptr<RangeFilter> filter_of_form(const RangeFilter::Form& form, const IndexSet& indexes);

}  // namespace ashlar
