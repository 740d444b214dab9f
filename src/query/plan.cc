#include "query/plan.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/try.h"
#include "document/json_order.h"
#include "document/number_key.h"

namespace ashlar {

// One value in each field, or the same place in all entries: then a document comes once.
bool IndexAccess::may_repeat() const {
  if (in_key_order) return false;
  for (std::size_t field = fixed_fields; field < many_values.size(); ++field) {
    if (many_values[field]) return true;
  }
  return false;
}

std::string IndexAccess::condition() const {
  std::string text;
  for (std::size_t field = 0; field < bounded_values.size(); ++field) {
    text += (field == 0 ? "" : ", ") + index->options().fields[field].path + " " +
            bounded_values[field].describe();
  }
  return text;
}

bool is_within(const std::vector<IndexBounds>& all, std::string_view values) {
  const auto behind = std::upper_bound(
      all.begin(), all.end(), values,
      [](std::string_view place, const IndexBounds& bounds) { return place < bounds.from; });
  if (behind == all.begin()) return false;
  const IndexBounds& bounds = *std::prev(behind);
  return bounds.to.empty() || values < bounds.to;
}

bool are_matches(const PlanNode& node) {
  const auto is_said = [](const auto& child) { return are_matches(*child); };
  switch (node.kind) {
    case PlanNode::Kind::kScan:
    case PlanNode::Kind::kKeyList:
      return false;
    case PlanNode::Kind::kIndexScan:
      return node.access->exact;
    case PlanNode::Kind::kIntersect:
      return std::any_of(node.children.begin(), node.children.end(), is_said);
    default:
      return std::all_of(node.children.begin(), node.children.end(), is_said);
  }
}

std::unique_ptr<PlanNode> make_plan_node(PlanNode::Kind kind, double estimated_rows,
                                         std::unique_ptr<PlanNode> child) {
  auto node = std::make_unique<PlanNode>();
  node->kind = kind;
  node->estimated_rows = estimated_rows;
  if (child != nullptr) node->children.push_back(std::move(child));
  return node;
}

std::unique_ptr<PlanNode> make_index_scan_node(std::shared_ptr<const IndexAccess> access,
                                               IndexOrder order) {
  auto node = make_plan_node(PlanNode::Kind::kIndexScan, access->entries);
  node->access = std::move(access);
  node->order = order;
  return node;
}

std::unique_ptr<PlanNode> make_merged_fetch_node(PlanNode::Kind kind, const IndexAccesses& parts,
                                                 double estimated_rows) {
  auto merged = make_plan_node(kind, estimated_rows);
  for (const auto& part : parts) {
    auto keys = make_index_scan_node(part);
    if (!part->in_key_order)
      keys = make_plan_node(PlanNode::Kind::kByKey, part->entries, std::move(keys));
    merged->children.push_back(std::move(keys));
  }
  return make_plan_node(PlanNode::Kind::kFetch, estimated_rows, std::move(merged));
}

// After an older release's token, the fields whose ranges are read side by side break ties.
Result<std::string> position_of_row(std::string_view values, std::string_view key,
                                    const PlanNode* scan) {
  if (scan != nullptr && scan->order.orders_ties) {
    const Index& index = *scan->access->index;
    ASHLAR_TRY_ASSIGN(const auto front, index.front_of(values, scan->order.first_field));
    ASHLAR_TRY_ASSIGN(const auto ordered, index.front_of(values, scan->order.end_field));
    std::string position(ordered.substr(front.size()));
    if (scan->order.reverse) invert_from(0, &position);
    return position.append(key);
  }
  std::string_view ordered = values;
  for (std::size_t field = 0; scan != nullptr && field < scan->order.merged_fields; ++field) {
    ASHLAR_TRY(pass_order_key(&ordered, scan->access->index->descending(field)));
  }
  return std::string(ordered).append(values, 0, values.size() - ordered.size()).append(key);
}

}  // namespace ashlar
