#include "filter/filter_folding.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ashlar {
namespace {

// Fewer conditions are as fast one by one.
constexpr std::size_t kLeastFoldedChildren = 8;

// The equality or list that a child of `op` can contribute; null if it is anything else.
const FilterNode* foldable_part(FilterOperator op, const FilterNode& child) {
  const FilterNode* part = &child;
  if (op == FilterOperator::kAnd) {
    if (child.op != FilterOperator::kNot) return nullptr;
    part = child.children.front().get();
  }
  return part->op == FilterOperator::kEqual || part->op == FilterOperator::kIn ? part : nullptr;
}

std::vector<FilterNodePtr> fold_children(FilterOperator op, std::vector<FilterNodePtr> children) {
  struct List {
    SingularPath path;
    JsonValue::Array values;
  };
  std::map<std::string, List> lists;
  std::vector<FilterNodePtr> folded;
  for (FilterNodePtr& child : children) {
    const FilterNode* const part = foldable_part(op, *child);
    if (part == nullptr) {
      folded.push_back(std::move(child));
      continue;
    }
    List& list = lists.try_emplace(part->path.to_string(), List{part->path, {}}).first->second;
    if (part->op == FilterOperator::kEqual) list.values.push_back(part->operand);
    list.values.insert(list.values.end(), part->sorted.begin(), part->sorted.end());
  }
  for (auto& [text, list] : lists) {
    FilterNodePtr in = make_comparison(FilterOperator::kIn, std::move(list.path),
                                       JsonValue::array(std::move(list.values)));
    folded.push_back(op == FilterOperator::kAnd ? make_not(std::move(in)) : std::move(in));
  }
  return folded;
}

}  // namespace

FilterNodePtr fold_equalities(const FilterNodePtr& filter) {
  std::vector<FilterNodePtr> children;
  children.reserve(filter->children.size());
  for (const FilterNodePtr& child : filter->children) children.push_back(fold_equalities(child));
  if (children.size() >= kLeastFoldedChildren) {
    children = fold_children(filter->op, std::move(children));
  }
  if (children == filter->children) return filter;
  auto copy = std::make_shared<FilterNode>(*filter);
  copy->children = std::move(children);
  return copy;
}

}  // namespace ashlar
