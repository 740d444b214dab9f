#include "query/negations.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include "base/try.h"
#include "document/json_text.h"
#include "filter/filter_limits.h"
#include "query/misread_names.h"

namespace ashlar {
namespace {

using enum ValueType;

// Cheaper than parsing: each spelling of a negation has one of these.
constexpr std::string_view kNegationParts[] = {"$n", "!=", "<>", "ot", "OT", "oT", "Ot", "\\u"};
constexpr std::string_view kKeyNames[] = {"key", "Key", "KEY", "_key", "id",
                                          "Id",  "ID",  "_id", "rowid"};
constexpr ValueType kTypes[] = {kBool, kNumber, kString, kObject, kArray};

// Whether a condition on $key names keys, of which none has the prefix.
bool lacks_prefix(const FilterNode& comparison, std::string_view prefix) {
  const auto has_prefix = [&](const JsonValue& key) { return key.as_text().starts_with(prefix); };
  if (comparison.op == FilterOperator::kEqual) return !has_prefix(comparison.operand);
  return !comparison.sorted.empty() && std::ranges::none_of(comparison.sorted, has_prefix);
}

// What the conditions on one field compare it with.
struct Comparisons {
  const FilterNode* negated = nullptr;  // the first
  std::vector<SingularPath> arrays;     // whose elements have the field, outermost first
  std::set<ValueType> types;            // of the negated ones
  bool tests_type = false;              // so its author knows what is stored
};

struct Search {
  // Recursion is bounded by kMaximumFilterDepth.
  Status visit(const FilterNode& node, bool is_negated) {
    using enum FilterOperator;
    if (node.op == kKey) {
      if (!is_negated || !lacks_prefix(*node.children.front(), prefix)) return {};
      return Status::invalid_argument(
          "$key excludes only keys that lack the prefix, and so would spare none; give whole keys");
    }
    if (node.op == kAnd || node.op == kOr || node.op == kNot) {
      for (const FilterNodePtr& child : node.children)
        ASHLAR_TRY(visit(*child, is_negated != (node.op == kNot)));
    } else if (node.op == kAnyElement) {
      arrays.push_back(node.path);
      ASHLAR_TRY(visit(*node.children.front(), is_negated));
      arrays.pop_back();
    } else if (node.op != kTrue && node.op != kExists) {
      add(node, is_negated);
    }
    return {};
  }

  void add(const FilterNode& node, bool is_negated) {
    using enum FilterOperator;
    std::string name;
    for (const SingularPath& array : arrays) name += array.to_string();
    Comparisons& field = by_path[name + node.path.to_string()];
    if (node.op == kType) {
      field.tests_type = field.tests_type || node.type != kNull;
      return;
    }
    if (!is_negated) return;
    field.arrays = arrays;
    const bool is_list = node.op == kIn || node.op == kAll || node.op == kContains;
    const std::span values = is_list ? std::span(node.sorted) : std::span(&node.operand, 1);
    std::set<ValueType> types;
    if (node.op == kMatches || node.op == kSize || node.op == kModulo) {
      types.insert(node.op == kMatches ? kString : node.op == kSize ? kArray : kNumber);
    } else {
      for (const ValueType type : kTypes) {
        if (std::ranges::any_of(values, [&](const auto& value) { return has_type(value, type); }))
          types.insert(type);
      }
    }
    if (!types.empty() && field.negated == nullptr) field.negated = &node;
    field.types.merge(types);
  }

  const std::string_view prefix;
  std::vector<SingularPath> arrays{};  // around the visited condition
  std::map<std::string, Comparisons> by_path{};
};

std::string advice_for(const FilterNode& node) {
  const JsonValue& value = node.sorted.empty() ? node.operand : node.sorted.front();
  if (value.is_array() && node.op == FilterOperator::kEqual)
    return "for several values, write $nin";
  if (value.is_number() && node.op != FilterOperator::kSize)
    return "for text, write \"" + shown_text(to_json(value)) + '"';
  if (value.is_string() && parse_json(value.as_text()).ok())
    return "write " + shown_text(value.as_text()) + " without quotes";
  return "compare it with a value of the stored type";
}

Negation negation_of(const Comparisons& field) {
  const SingularPath& path = field.negated->path;
  Negation negation{.path = path, .advice = advice_for(*field.negated)};
  negation.is_key_name = field.arrays.empty() && path.steps().size() == 1 &&
                         !accepts_missing(*field.negated) &&
                         std::ranges::contains(kKeyNames, path.steps()[0].name);
  std::vector<FilterNodePtr> same;
  std::vector<FilterNodePtr> other;
  for (const ValueType type : kTypes) {
    if (field.types.contains(type)) {
      same.push_back(make_type(path, type));
      negation.types.append(negation.types.empty() ? "" : " or ").append(to_string(type)) += 's';
    } else if (type != kArray) {  // its elements count, and it may be empty
      other.push_back(make_type(path, type));
    }
  }
  negation.same_type = make_or(std::move(same));
  negation.other_type = make_or(std::move(other));
  for (const SingularPath& array : std::views::reverse(field.arrays)) {
    negation.same_type = make_any_element(array, negation.same_type);
    negation.other_type = make_any_element(array, negation.other_type);
  }
  return negation;
}

}  // namespace

Result<Negations> negations_of(std::string_view prefix, std::string_view filter) {
  Negations found;
  if (std::ranges::none_of(kNegationParts, [&](auto part) { return filter.contains(part); }))
    return found;
  found.filter = parse_limited_filter(filter).value_or(Filter()).shared_root();
  Search search{prefix};
  ASHLAR_TRY(search.visit(*found.filter, false));
  for (const auto& [path, field] : search.by_path) {
    if (field.negated != nullptr && !field.tests_type) found.fields.push_back(negation_of(field));
  }
  return found;
}

}  // namespace ashlar
