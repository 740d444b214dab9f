#include "query/plan.h"

#include <algorithm>
#include <iterator>
#include <utility>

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

}  // namespace ashlar
