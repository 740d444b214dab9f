#include "index/index_definition.h"

#include <array>
#include <cstdint>
#include <utility>

#include "base/hex.h"
#include "base/try.h"
#include "document/json_text.h"
#include "document/json_value.h"

namespace ashlar {
namespace {

// Rises when definitions are written that an older version must not work with.
constexpr int64_t kDefinitionVersion = 2;

constexpr std::array<std::string_view, 3> kStates = {"building", "ready", "failed"};

// Takes members out of a definition.
class Members {
 public:
  explicit Members(const JsonValue& object) : object_(object) {}

  Result<std::string> text(std::string_view name) const {
    const JsonValue* const member = object_.find(name);
    if (member == nullptr || !member->is_string()) return missing(name, "a string");
    return member->as_text();
  }
  Result<bool> flag(std::string_view name) const {
    const JsonValue* const member = object_.find(name);
    if (member == nullptr || member->kind() != JsonValue::Kind::kBool) {
      return missing(name, "true or false");
    }
    return member->as_bool();
  }
  Result<int64_t> number(std::string_view name) const {
    const JsonValue* const member = object_.find(name);
    if (member == nullptr || member->kind() != JsonValue::Kind::kInt) {
      return missing(name, "an integer");
    }
    return member->as_int();
  }
  Result<const JsonValue::Array*> array(std::string_view name) const {
    const JsonValue* const member = object_.find(name);
    if (member == nullptr || !member->is_array()) return missing(name, "an array");
    return &member->as_array();
  }

 private:
  static Status missing(std::string_view name, std::string_view what) {
    return Status::corruption("'" + std::string(name) + "' is not " + std::string(what));
  }

  const JsonValue& object_;
};

JsonValue fields_to_json(const std::vector<IndexField>& fields) {
  JsonValue::Array array;
  for (const IndexField& field : fields) {
    array.push_back(JsonValue::object({{"path", JsonValue::string(field.path)},
                                       {"descending", JsonValue::boolean(field.descending)}}));
  }
  return JsonValue::array(std::move(array));
}

Result<std::vector<IndexField>> fields_from_json(const JsonValue::Array& array) {
  std::vector<IndexField> fields;
  for (const JsonValue& element : array) {
    const Members members(element);
    IndexField field;
    ASHLAR_TRY_ASSIGN(field.path, members.text("path"));
    ASHLAR_TRY_ASSIGN(field.descending, members.flag("descending"));
    fields.push_back(std::move(field));
  }
  return fields;
}

Result<IndexState> state_from_text(std::string_view text) {
  for (std::size_t i = 0; i < kStates.size(); ++i) {
    if (kStates[i] == text) return static_cast<IndexState>(i);
  }
  return Status::corruption("'state' is '" + std::string(text) + "'");
}

Result<IndexDefinition> from_json(IndexId id, const JsonValue& json) {
  const Members members(json);
  ASHLAR_TRY_ASSIGN(const int64_t version, members.number("version"));
  if (version > kDefinitionVersion) {
    return Status::unsupported("it was written by a newer version");
  }
  IndexDefinition definition;
  definition.id = id;
  definition.version = version;
  if (json.find("upgrading") != nullptr) {
    ASHLAR_TRY_ASSIGN(definition.upgrading, members.flag("upgrading"));
  }
  if (json.find("lone_surrogates") != nullptr) {
    ASHLAR_TRY_ASSIGN(definition.accepts_lone_surrogates, members.flag("lone_surrogates"));
  }
  if (json.find("instants") != nullptr) {
    ASHLAR_TRY_ASSIGN(const bool has_instants, members.flag("instants"));
    if (!has_instants) return Status::corruption("'instants' is not true");
    definition.times = TimeOrder::kInstant;
    definition.accepts_lone_surrogates = true;
    if (version == 0) definition.version = kDefinitionVersion;
  }
  if (json.find("old_operators") != nullptr) {
    ASHLAR_TRY_ASSIGN(definition.has_old_operators, members.flag("old_operators"));
  }
  ASHLAR_TRY_ASSIGN(definition.name, members.text("name"));
  ASHLAR_TRY_ASSIGN(const std::string state, members.text("state"));
  ASHLAR_TRY_ASSIGN(definition.state, state_from_text(state));
  definition.differs_from_text = definition.times == TimeOrder::kInstant && version == 0 &&
                                 definition.state != IndexState::kBuilding;
  ASHLAR_TRY_ASSIGN(definition.message, members.text("message"));
  ASHLAR_TRY_ASSIGN(definition.collation_version, members.text("collation_version"));
  IndexOptions& options = definition.options;
  ASHLAR_TRY_ASSIGN(const std::string prefix, members.text("prefix"));
  const std::optional<std::string> prefix_bytes = from_hex(prefix);
  if (!prefix_bytes) return Status::corruption("'prefix' is no hexadecimal number");
  options.prefix = *prefix_bytes;
  ASHLAR_TRY_ASSIGN(const JsonValue::Array* const fields, members.array("fields"));
  ASHLAR_TRY_ASSIGN(options.fields, fields_from_json(*fields));
  ASHLAR_TRY_ASSIGN(options.unique, members.flag("unique"));
  ASHLAR_TRY_ASSIGN(options.sparse, members.flag("sparse"));
  ASHLAR_TRY_ASSIGN(options.where, members.text("where"));
  ASHLAR_TRY_ASSIGN(options.collation, members.text("collation"));
  return definition;
}

}  // namespace

std::string_view to_string(IndexState state) {
  return kStates[static_cast<std::size_t>(state)];
}

IndexDefinition IndexDefinition::with_times(TimeOrder order) const {
  IndexDefinition changed = *this;
  changed.times = order;
  changed.differs_from_text = false;
  changed.has_old_operators =
      order == TimeOrder::kInstant && (times == TimeOrder::kText || has_old_operators);
  return changed;
}

std::string IndexDefinition::to_text() const {
  const bool may_differ =
      times == TimeOrder::kInstant && (differs_from_text || state == IndexState::kBuilding);
  JsonValue json = JsonValue::object({
      {"version", JsonValue::integer(may_differ ? 0 : version)},
      {"name", JsonValue::string(name)},
      {"state", JsonValue::string(std::string(to_string(state)))},
      {"message", JsonValue::string(message)},
      {"prefix", JsonValue::string(to_hex(options.prefix))},
      {"fields", fields_to_json(options.fields)},
      {"unique", JsonValue::boolean(options.unique)},
      {"sparse", JsonValue::boolean(options.sparse)},
      {"where", JsonValue::string(options.where)},
      {"collation", JsonValue::string(options.collation)},
      {"collation_version", JsonValue::string(collation_version)},
  });
  if (upgrading) json.as_object().push_back({"upgrading", JsonValue::boolean(true)});
  if (has_old_operators) json.as_object().push_back({"old_operators", JsonValue::boolean(true)});
  if (times == TimeOrder::kInstant) {
    json.as_object().push_back({"instants", JsonValue::boolean(true)});
  } else if (accepts_lone_surrogates) {
    json.as_object().push_back({"lone_surrogates", JsonValue::boolean(true)});
  }
  return to_json(json);
}

Result<IndexDefinition> IndexDefinition::parse(IndexId id, std::string_view text) {
  const auto json = parse_json(text);
  Result<IndexDefinition> definition =
      json.ok() ? from_json(id, *json) : Result<IndexDefinition>(json.status());
  if (definition.ok()) return definition;
  const StatusCode code = definition.status().is(StatusCode::kUnsupported)
                              ? StatusCode::kUnsupported
                              : StatusCode::kCorruption;
  return Status(code, "definition of index " + std::to_string(id) + ": " +
                          std::string(definition.status().message()));
}

}  // namespace ashlar
