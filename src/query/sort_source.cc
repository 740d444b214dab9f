// Rows in the order that the query asks for.
#include <utility>

#include "base/try.h"
#include "document/json_order.h"
#include "query/external_sorter.h"
#include "query/row_source.h"
#include "query/sort_key.h"

namespace ashlar {
namespace {

class SortSource : public RowSource {
 public:
  SortSource(PlanNode& node, const RunContext& context)
      : spec_(context.spec),
        actual_(node.actual),
        wanted_(context.wanted),
        presorted_fields_(node.order.sort_fields),
        is_in_order_(spec_.sorts_by_key() &&
                     node.children.front()->children.front()->kind == PlanNode::Kind::kScan),
        child_(make_source(*node.children.front(), context)),
        sorter_(context.moment.engine(), {.keep = context.spec.wanted_rows()}) {}

  Result<bool> next(Row* row) override {
    if (!is_sorted_) {
      ASHLAR_TRY(sort());
    } else {
      ASHLAR_TRY(sorter_.next());
    }
    if (!sorter_.valid()) return false;
    SortRecord& record = sorter_.record();
    row->key = record.key;
    row->order = record.order;
    row->text = std::move(record.payload);
    row->parsed = Row::Parsed::kNothing;
    return true;
  }

 private:
  // The part of a sort key by which the rows arrive in order already.
  Result<std::string> presorted_part(std::string_view order) const {
    std::string_view rest = order;
    for (std::size_t field = 0; field < presorted_fields_; ++field) {
      ASHLAR_TRY(pass_order_key(&rest, spec_.sort[field].descending));
    }
    return std::string(order.substr(0, order.size() - rest.size()));
  }

  Status sort() {
    Row row;
    std::string last_ties;  // once there are enough rows, only these can displace one
    for (uint64_t taken = 0; !is_in_order_ || taken < spec_.wanted_rows();) {
      ASHLAR_TRY_ASSIGN(const bool found, child_->next(&row));
      if (!found) break;
      ASHLAR_TRY_ASSIGN(const bool is_document, row.parse_parts(wanted_));
      if (!is_document) continue;
      row.order.clear();
      append_sort_key(spec_, row.key, row.document, &row.order);
      if (!row.order.starts_with(last_ties)) break;
      if (spec_.after && !is_behind(row)) continue;
      if (++taken == spec_.wanted_rows()) {
        ASHLAR_TRY_ASSIGN(last_ties, presorted_part(row.order));
      }
      if (!sorter_.may_be_kept(row.order, row.key)) continue;
      SortRecord record{std::move(row.order), std::move(row.key), {}};
      if (spec_.projection.kind != Projection::Kind::kNothing) record.payload = std::move(row.text);
      ASHLAR_TRY(sorter_.add(std::move(record)));
    }
    is_sorted_ = true;
    ASHLAR_TRY(sorter_.finish());
    actual_.spilled_bytes = sorter_.spilled_bytes();
    return {};
  }

  bool is_behind(const Row& row) const {
    const int order = row.order.compare(spec_.after->order);
    return order > 0 || (order == 0 && row.key > spec_.after->key);
  }

  const QuerySpec& spec_;
  PlanNode::Actual& actual_;
  const WantedParts& wanted_;
  const std::size_t presorted_fields_;
  const bool is_in_order_;  // the rows come from a scan that follows the sort by key
  const std::unique_ptr<RowSource> child_;
  ExternalSorter sorter_;
  bool is_sorted_ = false;
};

}  // namespace

std::unique_ptr<RowSource> make_sort(PlanNode& node, const RunContext& context) {
  return std::make_unique<SortSource>(node, context);
}

}  // namespace ashlar
