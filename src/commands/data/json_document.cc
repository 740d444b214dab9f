#include "commands/data/json_document.h"

#include <algorithm>
#include <utility>

#include "document/json_reader.h"
#include "document/json_text.h"

namespace ashlar::redis::json_commands {
namespace {

// A member takes 80 bytes, in a vector with spare capacity.
constexpr std::size_t kMemoryPerValue = 128;
constexpr std::size_t kCheckedBytesPerStep = 32;
// A walk over a parsed value passes about this much of its memory in one step.
constexpr std::size_t kWalkedBytesPerStep = 256;

int depth_of(const JsonValue& value) {
  int inner = 0;
  if (value.is_array()) {
    for (const JsonValue& element : value.as_array()) inner = std::max(inner, depth_of(element));
  } else if (value.is_object()) {
    for (const auto& member : value.as_object()) inner = std::max(inner, depth_of(member.value));
  } else {
    return 0;
  }
  return inner + 1;
}

Status check_text(std::string_view text, Budget* budget) {
  ASHLAR_TRY(budget->spend(text.size() / kCheckedBytesPerStep));
  return check_json_document(text);
}

// Builds no more values than the allowance has memory for.
Result<JsonValue> parse_text(std::string_view text, JsonReading reading, Budget* budget) {
  ASHLAR_TRY(budget->spend(text.size() / kCheckedBytesPerStep));
  const Allowance& allowance = budget->allowance();
  const std::size_t free_bytes = allowance.memory_limit() - allowance.memory_used();
  reading.most_values = std::min(reading.most_values, free_bytes / kMemoryPerValue);
  ASHLAR_TRY_ASSIGN(JsonValue value, read_json(text, reading));
  ASHLAR_TRY(budget->allocate(memory_of(value)));
  return value;
}

Status about_stored_text(Status status) {
  if (!status.is(StatusCode::kInvalidArgument)) return status;
  return {StatusCode::kWrongType,
          "Operation against a key holding a string that is " + excerpt(status.message())};
}

}  // namespace

std::size_t memory_of(const JsonValue& value) {
  std::size_t bytes = kMemoryPerValue + (value.is_unparsed() ? 0 : value.spelling().size());
  if (value.is_string()) {
    bytes += value.as_text().size();
  } else if (value.is_array()) {
    for (const JsonValue& element : value.as_array()) bytes += memory_of(element);
  } else if (value.is_object()) {
    for (const auto& [name, member] : value.as_object()) bytes += name.size() + memory_of(member);
  }
  return bytes;
}

Status pay_for_walk(const JsonValue& value, Budget* budget) {
  return budget->spend(1 + memory_of(value) / kWalkedBytesPerStep);
}

std::string_view type_name(const JsonValue& value) {
  if (value.is_number()) {
    const bool is_whole = value.kind() != JsonValue::Kind::kDouble &&
                          value.spelling().find_first_of(".eE") == std::string_view::npos;
    return is_whole ? "integer" : "number";
  }
  if (value.is_string()) return "string";
  if (value.is_array()) return "array";
  if (value.is_object()) return "object";
  return value.is_null() ? "null" : "boolean";
}

Result<std::string> compact_argument(std::string_view text, Budget* budget) {
  budget->extend_for(text);
  if (const Status checked = check_text(text, budget); !checked.ok()) {
    if (!checked.is(StatusCode::kInvalidArgument)) return checked;
    return command_error("ERR the value is " + excerpt(checked.message()));
  }
  ASHLAR_TRY(budget->allocate(text.size()));
  return to_json(JsonValue::unparsed(text));
}

Result<JsonValue> value_argument(std::string_view text, Budget* budget) {
  ASHLAR_TRY_ASSIGN(const std::string compact, compact_argument(text, budget));
  return parse_text(compact, {}, budget);
}

Status no_such_key() {
  return command_error("ERR could not perform this operation on a key that doesn't exist");
}

Status no_such_path(std::string_view path, std::string_view or_else) {
  return command_error("ERR Path '" + excerpt(path) + "' does not exist" +
                       (or_else.empty() ? "" : " or ") + std::string(or_else));
}

Status wrong_value_type(std::string_view expected, std::string_view found) {
  return command_error("WRONGTYPE wrong type of path value - expected " + std::string(expected) +
                       " but found " + excerpt(found));
}

Result<bool> Document::load() {
  ASHLAR_TRY(store_.load(key_, &object_));
  if (!object_.exists()) return false;
  if (object_.type != KeyType::kString) return wrong_type();
  budget_->extend_for(text());
  ASHLAR_TRY(budget_->allowance().charge(text().size()));
  return true;
}

Status Document::check() const {
  return about_stored_text(check_text(text(), budget_));
}

Status Document::parse(const Path& path) {
  const WantedParts::Node wanted = path.wanted_parts();
  auto root = parse_text(text(), {.wanted = &wanted, .keeps_rest = true}, budget_);
  if (!root.ok()) return about_stored_text(std::move(root).status());
  root_ = std::move(root).value();
  return {};
}

Result<Matches> Document::find(const Path& path) {
  ASHLAR_TRY(parse(path));
  return path.select(&root_, budget_);
}

Status Document::save() {
  if (depth_of(root_) > kMaximumJsonDepth) {
    return command_error(ErrorKind::kTooLarge, "the document would be nested deeper than " +
                                                   std::to_string(kMaximumJsonDepth));
  }
  const std::string json = to_json(root_, KeptSpelling::kAll);
  ASHLAR_TRY(budget_->allocate(json.size()));
  return replace(json);
}

Status Document::replace(std::string_view json) {
  return store_.put_string(key_, json, object_.expires_at_ms);
}

Result<Path> path_argument(const Call& call, std::size_t position, Budget* budget) {
  return Path::parse(position < call.args.size() ? call.args[position] : ".", budget);
}

}  // namespace ashlar::redis::json_commands
