#include "query/suspicions.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/try.h"
#include "document/json_text.h"
#include "filter/filter_limits.h"
#include "filter/path_text.h"
#include "query/argument_warnings.h"
#include "query/time_forms.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumSuspicions = 16;
constexpr std::string_view kKeyNames[] = {"key", "Key", "KEY", "_key", "id",
                                          "Id",  "ID",  "_id", "rowid"};
constexpr char kTimeAdvice[] =
    "store and compare them as 2026-05-04T07:00:00.000Z, as Node, Python without a hook, and "
    "import --milliseconds do";
constexpr char kObjectText[] = R"(^\s*\{\s*")";

bool has_part(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(parts, [&](auto part) { return text.find(part) != text.npos; });
}

// Each is compiled once.
template <const char* Source>
FilterNodePtr make_pattern(const SingularPath& path) {
  static const auto& pattern = *new auto(Pattern::compile(Source, "").value());
  return make_matches(path, pattern);
}

std::string missing_field(std::string_view name) {
  return "none of the first documents has a field '" + shown_text(name) + "'";
}

bool is_key_name(const SingularPath& path) {
  return path.steps().size() == 1 && std::ranges::count(kKeyNames, path.steps()[0].name) > 0;
}

// Whether a condition on $key names keys, of which none has the prefix.
bool lacks_prefix(const FilterNode& comparison, std::string_view prefix) {
  const auto has_prefix = [&](const JsonValue& key) { return key.as_text().starts_with(prefix); };
  if (comparison.op == FilterOperator::kEqual) return !has_prefix(comparison.operand);
  return !comparison.sorted.empty() && std::ranges::none_of(comparison.sorted, has_prefix);
}

class Suspicions {
 public:
  explicit Suspicions(std::string_view prefix) : prefix_(prefix) {}

  // Recursion is bounded by kMaximumFilterDepth.
  void visit(const FilterNodePtr& node) {
    const std::size_t first = found.size();
    if (first >= kMaximumSuspicions || node->op == FilterOperator::kTrue) return;
    if (node->op == FilterOperator::kKey) {
      if (!lacks_prefix(*node->children.front(), prefix_)) return;
      return add(node, "prefix", make_true(), make_not(make_true()),
                 "$key is compared with a key that lacks the prefix",
                 "give whole keys, which start with '" + shown_text(prefix_) + "'");
    }
    if (node->children.empty()) return visit_condition(node);
    for (const FilterNodePtr& child : node->children) {
      parent_ = node.get();
      visit(child);
    }
    for (std::size_t at = first; node->op == FilterOperator::kAnyElement && at < found.size();
         ++at) {
      for (FilterNodePtr* each : {&found[at].condition, &found[at].suspect, &found[at].excuse})
        *each = make_any_element(node->path, *each);
    }
  }

  void visit_name(const std::string& name, bool descends, const char* advice) {
    const bool may_be_key = descends && std::ranges::count(kKeyNames, name) > 0;
    if (!may_be_key && (name.find_first_of(" :") == name.npos || name.starts_with('$') ||
                        check_field_name(name, true, Dialect::kCpp)))
      return;
    const FilterNodePtr exists = make_exists(parse_dotted_path(name).value_or(SingularPath()));
    add(exists, "name", make_true(), exists, missing_field(name),
        may_be_key ? "only a reverse range has the last key first" : advice);
  }

  void visit_order(const std::string& name, const FilterNodePtr& filter) {
    const SingularPath path = parse_field(name).value_or(SingularPath());
    add(make_not(make_true()), path.to_string() + "order", filter,
        make_type(path, ValueType::kNumber),
        shown_text(name) + " holds times with unlike offsets or forms, and times sort as text",
        kTimeAdvice);
    found.back().sorted_times = path;
  }

  std::vector<Suspicion> found;

 private:
  void add(const FilterNodePtr& node, const std::string& kind, FilterNodePtr suspect,
           FilterNodePtr excuse, std::string problem, std::string advice) {
    found.push_back({std::string(family_of(prefix_)) + node->path.to_string() + kind,
                     node,
                     std::move(suspect),
                     std::move(excuse),
                     {Warning::Kind::kComparison, std::move(problem), std::move(advice)}});
  }

  void visit_condition(const FilterNodePtr& node) {
    const std::string name = to_dotted_path(node->path);
    const std::string field = shown_text(name);
    const JsonValue& value = node->sorted.empty() ? node->operand : node->sorted.front();
    if (value.is_null() || node->op == FilterOperator::kSize ||
        node->op == FilterOperator::kModulo ||
        (node->sorted.empty() && value.is_array() && value.as_array().empty()))
      return;
    const std::string missing = missing_field(name);
    if (is_key_name(node->path)) {
      add(node, "name", make_true(), make_exists(node->path), missing,
          "to test the key, write $key");
    } else if (has_part(name, {"__", "(", "<", ">", "="})) {
      add(node, "name", make_true(), make_exists(node->path), missing,
          R"(a name holds no operator or function: write {"age": {"$gt": 30}})");
    }
    if (node->op == FilterOperator::kAll && value.is_string()) {
      std::string pattern;
      for (const char byte : value.as_text())
        pattern.append(std::string_view("\\/.^$|?*+()[]{}").find(byte) != name.npos ? "\\" : "") +=
            byte;
      add(node, "contains", make_type(node->path, ValueType::kString),
          make_type(node->path, ValueType::kArray),
          "'contains' and $all look for an element of an array, and " + field + " is a string",
          "to search within it: " + field + " matches /" + shown_text(pattern) + "/");
    }
    add_other_types(node, field, value);
    add_time(node, field, value);
    if (!node->path.steps().empty()) {
      add(node, "text", make_pattern<kObjectText>({}), make_type({}, ValueType::kObject),
          "the values are strings that hold JSON, and have no fields",
          "store each object itself, not its text");
    }
  }

  // The visited condition and those that `op` joins it with, or none.
  std::span<const FilterNodePtr> joined_by(FilterOperator op) const {
    if (parent_ == nullptr || parent_->op != op) return {};
    return parent_->children;
  }

  // Whether the filter allows for this type too, as in zip in (5, "5").
  bool also_tests(const FilterNode& node, ValueType type) const {
    const auto is_of_type = [&](const JsonValue& value) { return has_type(value, type); };
    return std::ranges::any_of(node.sorted, is_of_type) ||
           std::ranges::any_of(joined_by(FilterOperator::kOr), [&](const FilterNodePtr& other) {
             return same_path(other->path, node.path) && is_of_type(other->operand);
           });
  }

  void add_other_types(const FilterNodePtr& node, const std::string& field,
                       const JsonValue& value) {
    using enum ValueType;
    const auto types = {kBool, kNumber, kString, kArray, kObject};
    const ValueType given =
        *std::ranges::find_if(types, [&](ValueType type) { return has_type(value, type); });
    for (const ValueType stored : {kBool, kNumber, kString}) {
      if (stored == given || also_tests(*node, stored)) continue;
      const std::string type(to_string(stored));
      std::string advice = "compare it with a " + type;
      if (given == kArray) advice = "for one of several values, write $in";
      if (given == kObject) advice = "operators start with $, as in $gt";
      if (given == kNumber && stored == kString)
        advice = "write \"" + shown_text(to_json(value)) + '"';
      if (given == kString && has_type(parse_json(value.as_text()).value_or(JsonValue()), stored))
        advice = "write " + shown_text(value.as_text());
      std::string problem = field + " is a ";
      problem.append(type).append(", and ").append(type).append("s and ").append(to_string(given));
      add(node, type + std::string(to_string(given)), make_type(node->path, stored),
          make_type(node->path, given), problem + "s never compare", advice);
    }
  }

  void add_time(const FilterNodePtr& node, const std::string& field, const JsonValue& value) {
    const bool is_range =
        node->op >= FilterOperator::kLess && node->op <= FilterOperator::kGreaterEqual;
    const FilterNodePtr other_form =
        make_other_time_form(node->path, value, is_range ? TimeUse::kRange : TimeUse::kEquality);
    if (other_form == nullptr) return;
    // Documents that the other conditions rule out may be in other time zones.
    std::vector<FilterNodePtr> suspect{other_form};
    std::ranges::copy_if(joined_by(FilterOperator::kAnd), std::back_inserter(suspect),
                         [&](const auto& each) {
                           return each->children.empty() && !same_path(each->path, node->path);
                         });
    add(node, "time", make_and(std::move(suspect)), make_not(make_true()),
        field + " holds times in another form than the filter's, and times are compared as text",
        kTimeAdvice);
    // A range finds some of them. An equality with an offset may have its text from a document.
    if (is_range || value.as_text().ends_with('Z')) found.back().condition = make_not(make_true());
  }

  const std::string_view prefix_;
  const FilterNode* parent_ = nullptr;  // of the visited condition
};

// Recursion is bounded by kMaximumFilterDepth.
Status add_excluding_key_fields(const FilterNode& node, bool is_negated, std::string_view prefix,
                                std::vector<std::string>* names) {
  if (node.op == FilterOperator::kKey && is_negated &&
      lacks_prefix(*node.children.front(), prefix)) {
    return Status::invalid_argument(
        "$key excludes only keys that lack the prefix, and so would spare none; give whole keys");
  }
  const bool tests_presence = node.op == FilterOperator::kExists || accepts_missing(node);
  if (is_negated && !tests_presence && is_key_name(node.path))
    names->push_back(node.path.steps()[0].name);
  if (node.op == FilterOperator::kAnyElement) return {};
  for (const FilterNodePtr& child : node.children) {
    ASHLAR_TRY(add_excluding_key_fields(*child, is_negated != (node.op == FilterOperator::kNot),
                                        prefix, names));
  }
  return {};
}

bool has_unlike_times(const std::vector<JsonValue>& documents, const FilterNode& filter,
                      const SingularPath& path) {
  FilterNodePtr other_form;
  return std::ranges::any_of(documents, [&](const JsonValue& document) {
    const JsonValue* const time = path.find(document);
    if (time == nullptr || !matches(filter, document)) return false;
    if (other_form == nullptr) other_form = make_other_time_form(path, *time, TimeUse::kSort);
    return other_form != nullptr && matches(*other_form, document);
  });
}

}  // namespace

Suspicion::Verdict Suspicion::judge(const std::vector<JsonValue>& documents) const {
  const auto finds = [&](const FilterNodePtr& filter) {
    return std::ranges::any_of(documents,
                               [&](const JsonValue& each) { return matches(*filter, each); });
  };
  if (finds(excuse)) return Verdict::kHarmless;
  const bool is_suspect =
      sorted_times ? has_unlike_times(documents, *suspect, *sorted_times) : finds(suspect);
  return !is_suspect || finds(condition) ? Verdict::kHarmlessSoFar : Verdict::kMistake;
}

bool may_match_wrongly(std::string_view filter) {
  return may_hold_time(filter) ||
         has_part(filter, {"contains", "$all", "!=", "<>", "$n", "not ", "NOT "});
}

std::vector<Suspicion> suspicions_of_names(std::string_view prefix, const QueryOptions& options) {
  constexpr const char* kAdvice = "give each field by itself, without a direction in its name";
  Suspicions suspicions(prefix);
  for (const auto& [name, descends] : options.sort) suspicions.visit_name(name, descends, kAdvice);
  for (const std::string& name : options.without) suspicions.visit_name(name, false, kAdvice);
  return std::move(suspicions.found);
}

std::vector<Suspicion> suspicions_of_order(std::string_view prefix, std::string_view filter,
                                           const std::vector<std::string>& fields) {
  Suspicions suspicions(prefix);
  const Filter parsed = parse_limited_filter(filter).value_or(Filter());
  for (const std::string& name : fields) suspicions.visit_order(name, parsed.shared_root());
  return std::move(suspicions.found);
}

std::vector<Suspicion> suspicions_of(std::string_view prefix, std::string_view filter) {
  Suspicions suspicions(prefix);
  suspicions.visit(parse_limited_filter(filter).value_or(Filter()).shared_root());
  return std::move(suspicions.found);
}

Result<std::vector<std::string>> excluding_key_fields(std::string_view prefix,
                                                      std::string_view filter) {
  std::vector<std::string> names;
  if (has_part(filter, {"$n", "!=", "<>", "ot", "OT", "oT", "Ot"}) &&
      has_part(filter, {"ey", "EY", "id", "Id", "ID"})) {
    const Filter parsed = parse_limited_filter(filter).value_or(Filter());
    ASHLAR_TRY(add_excluding_key_fields(parsed.root(), false, prefix, &names));
  }
  return names;
}

}  // namespace ashlar
