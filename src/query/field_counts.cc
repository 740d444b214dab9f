#include "query/field_counts.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/immediate.h"
#include "base/key_prefix.h"
#include "filter/path_text.h"
#include "filter/path_values.h"
#include "index/stored_document.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumCountedFields = 100;
constexpr uint64_t kMaximumSampledKeys = 1000;
constexpr std::size_t kMaximumSampledBytes = std::size_t{8} << 20;

std::string type_name_of(const JsonValue& value) {
  using enum ValueType;
  for (const ValueType type : {kNull, kBool, kNumber, kString, kArray}) {
    if (has_type(value, type)) return std::string(to_string(type));
  }
  return std::string(to_string(kObject));
}

// A comparison also looks at the elements of an array, so these have their types named.
std::set<std::string> types_at(const JsonValue& document, const SingularPath& path) {
  std::set<std::string> types;
  visit_path_values(document, path, [&](const JsonValue* value) {
    if (value == nullptr) return false;
    if (!value->is_array() || value->as_array().empty()) {
      types.insert(type_name_of(*value));
      return false;
    }
    for (const JsonValue& element : value->as_array())
      types.insert("array of " + type_name_of(element));
    return false;
  });
  return types;
}

}  // namespace

FieldCounts::FieldCounts(const QuerySpec& spec) {
  add_fields(spec.filter.root(), "$");
  for (const SortPath& field : spec.sort) {
    if (!field.is_key) add_field(field.path);
  }
}

void FieldCounts::add_field(const SingularPath& path) {
  const auto is_same = [&](const Field& field) { return same_path(field.path, path); };
  if (fields_.size() < kMaximumCountedFields && std::ranges::none_of(fields_, is_same))
    fields_.push_back({path});
}

// Recursion is bounded by kMaximumFilterDepth.
// NOLINTNEXTLINE(misc-no-recursion)
void FieldCounts::add_fields(const FilterNode& filter, const std::string& array) {
  if (filter.op == FilterOperator::kTrue || filter.op == FilterOperator::kKey) return;
  const std::string name = array + filter.path.to_string().substr(1);
  if (filter.children.empty() || filter.op == FilterOperator::kAnyElement) {
    if (const auto path = parse_dotted_path(name); path.ok()) add_field(*path);
  }
  for (const FilterNodePtr& child : filter.children) add_fields(*child, name);
}

void FieldCounts::add(const JsonValue& document) {
  ++documents_;
  for (Field& field : fields_) {
    const std::set<std::string> types = types_at(document, field.path);
    if (!types.empty()) ++field.documents;
    for (const std::string& type : types) ++field.types[type];
  }
}

Status FieldCounts::sample(const QuerySpec& spec, ReadMoment& moment) {
  if (fields_.empty()) return {};
  *this = FieldCounts(spec);
  is_sample_ = true;
  const WantedParts wanted = spec.wanted_parts();
  const auto cursor = moment.new_cursor({.from = spec.prefix,
                                         .to = end_of_prefix(spec.prefix),
                                         .limit = kMaximumSampledKeys,
                                         .user_keys = true});
  JsonValue document;
  for (std::size_t bytes = 0; cursor->valid() && bytes < kMaximumSampledBytes; cursor->next()) {
    bytes += cursor->entry().value.size();
    ASHLAR_TRY(immediate::check_parse(cursor->entry().value.size()));
    ASHLAR_TRY(immediate::check_time());
    // The query itself has not met a value that is beyond the limits, so it is no error here.
    if (parse_document(cursor->entry().value, wanted, &document).value_or(false)) add(document);
  }
  return cursor->status();
}

void FieldCounts::describe(std::string* text, JsonValue::Object* json) const {
  if (fields_.empty()) return;
  text->append(is_sample_ ? "fields of the first " : "fields of the ");
  text->append(std::to_string(documents_));
  text->append(is_sample_ ? " documents under the prefix:\n" : " documents examined:\n");
  JsonValue::Object fields;
  for (const Field& field : fields_) {
    std::string name = to_dotted_path(field.path);
    text->append("  ").append(name).append(" -- in ");
    text->append(field.documents == 0 ? "none" : std::to_string(field.documents));
    JsonValue::Object types;
    for (const auto& [type, documents] : field.types) {
      text->append(types.empty() ? ": " : ", ").append(std::to_string(documents));
      text->append(" ").append(type);
      types.push_back({type, JsonValue::unsigned_integer(documents)});
    }
    text->push_back('\n');
    fields.push_back(
        {std::move(name),
         JsonValue::object({{"documents", JsonValue::unsigned_integer(field.documents)},
                            {"types", JsonValue::object(std::move(types))}})});
  }
  json->push_back({"documents_examined", JsonValue::unsigned_integer(documents_)});
  json->push_back({"documents_sampled", JsonValue::unsigned_integer(is_sample_ ? documents_ : 0)});
  json->push_back({"fields", JsonValue::object(std::move(fields))});
}

}  // namespace ashlar
