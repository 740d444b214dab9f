#include "commands/data/json_document.h"

#include <algorithm>
#include <utility>

#include "document/json_places.h"
#include "document/json_reader.h"
#include "document/json_text.h"
#include "types/string_rewrites.h"

namespace ashlar::redis::json_commands {
namespace {

// A member takes 80 bytes, in a vector with spare capacity.
constexpr std::size_t kMemoryPerValue = 128;
constexpr std::size_t kCheckedBytesPerStep = 64;
// A walk over a parsed value passes about this much of its memory in one step.
constexpr std::size_t kWalkedBytesPerStep = 256;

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

Result<bool> Document::parse_member(const WantedParts::Node& wanted) {
  if (wanted.whole) return false;
  ASHLAR_TRY(budget_->spend(text().size() / kCheckedBytesPerStep));
  const Result<LocatedMember> located = locate_member(text(), wanted);
  if (!located.ok()) return about_stored_text(located.status());
  if (located->value.empty()) return false;
  located_ = *located;
  member_ = &root_;
  for (const WantedParts::Node* node = &wanted; !node->whole;) {
    node = &node->members.front();
    *member_ = JsonValue::object();
    member_ = &member_->as_object().emplace_back(JsonValue::Member{node->name, {}}).value;
  }
  ASHLAR_TRY_ASSIGN(*member_, parse_text(located_.value, {}, budget_));
  return true;
}

Result<Matches> Document::find(const Path& path) {
  ASHLAR_TRY_ASSIGN(const bool has_member, parse_member(path.wanted_parts()));
  if (!has_member) ASHLAR_TRY(parse(path));
  return path.select(&root_, budget_);
}

std::string Document::changed_text() const {
  if (member_ == nullptr) return to_json(root_, KeptSpelling::kAll);
  const std::string value = to_json(*member_, KeptSpelling::kAll);
  const auto begin = static_cast<std::size_t>(located_.value.data() - text().data());
  std::string json;
  json.reserve(text().size() - located_.value.size() + value.size());
  json.append(text(), 0, begin).append(value).append(text(), begin + located_.value.size());
  if (located_.has_blanks) return to_json(JsonValue::unparsed(json), KeptSpelling::kAll);
  return json;
}

Status Document::save() {
  if (depth_of(root_) > kMaximumJsonDepth) {
    return command_error(ErrorKind::kTooLarge, "the document would be nested deeper than " +
                                                   std::to_string(kMaximumJsonDepth));
  }
  const std::string json = changed_text();
  ASHLAR_TRY(budget_->allocate(json.size()));
  return put_edited_string(store_, key_, object_, json);
}

Status Document::replace(std::string_view json) {
  return store_.put_string(key_, json, object_.expires_at_ms);
}

Result<Path> path_argument(const Call& call, std::size_t position, Budget* budget) {
  return Path::parse(position < call.args.size() ? call.args[position] : ".", budget);
}

}  // namespace ashlar::redis::json_commands
