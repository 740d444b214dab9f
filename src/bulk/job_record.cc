#include "bulk/job_record.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/hex.h"
#include "base/json_object.h"
#include "base/try.h"
#include "document/json_text.h"
#include "index/stored_document.h"
#include "resp/hash_slot.h"

namespace ashlar::bulk {
namespace {

// The value is JSON, for programs that decode all values. The repeated name keeps it from being a
// document, so queries and indexes skip it.
constexpr std::string_view kOpening = R"({"job":1,"job":)";
constexpr std::size_t kMaximumNameBytes = 64;

bool read_text(const JsonValue* value, std::string* text) {
  if (value == nullptr || !value->is_string()) return false;
  *text = value->as_text();
  return true;
}

bool read_bytes(const JsonValue* value, std::string* bytes) {
  std::string text;
  if (!read_text(value, &text) || text.size() % 2 != 0) return false;
  for (const char* at = text.data(); at != text.data() + text.size(); at += 2) {
    unsigned char byte = 0;
    if (std::from_chars(at, at + 2, byte, 16).ptr != at + 2) return false;
    bytes->push_back(static_cast<char>(byte));
  }
  return true;
}

bool read_number(const JsonValue* value, uint64_t* number) {
  if (value == nullptr || value->kind() != JsonValue::Kind::kInt) return false;
  *number = static_cast<uint64_t>(value->as_int());
  return value->as_int() >= 0;
}

bool read_flag(const JsonValue* value, bool* flag) {
  if (value == nullptr || value->kind() != JsonValue::Kind::kBool) return false;
  *flag = value->as_bool();
  return true;
}

// For each slot, the least number whose digits hash to it.
std::vector<uint32_t> find_slot_tags() {
  std::vector<uint32_t> tags(redis::kHashSlots);
  for (uint32_t number = 1, left = redis::kHashSlots; left > 0; ++number) {
    uint32_t& tag = tags[static_cast<std::size_t>(redis::hash_slot(std::to_string(number)))];
    if (tag != 0) continue;
    tag = number;
    --left;
  }
  return tags;
}

}  // namespace

std::string JobRecord::to_text() const {
  JsonObject json;
  json.add("run", run);
  json.add("definition", definition);
  json.add("description", description);
  json.add("position", to_hex(position));
  json.add("changed", changed);
  json.add("by_slot", by_slot);
  json.add("finished", finished);
  if (!command.empty()) json.add("command", to_hex(command));
  return std::string(kOpening) + json.finish() + "}";
}

Result<JobRecord> JobRecord::parse(std::string_view key, std::string_view text) {
  const bool is_framed = text.starts_with(kOpening) && text.ends_with('}');
  const JsonValue json =
      is_framed ? parse_json(text.substr(kOpening.size(), text.size() - kOpening.size() - 1))
                      .value_or(JsonValue())
                : JsonValue();
  JobRecord record;
  if (read_number(json.find("run"), &record.run) &&
      read_number(json.find("definition"), &record.definition) &&
      read_text(json.find("description"), &record.description) &&
      read_bytes(json.find("position"), &record.position) &&
      read_number(json.find("changed"), &record.changed) &&
      read_flag(json.find("by_slot"), &record.by_slot) &&
      read_flag(json.find("finished"), &record.finished) &&
      (json.find("command") == nullptr || read_bytes(json.find("command"), &record.command)))
    return record;
  return about_document(key, Status::corruption("the value is not the record of a job"));
}

Status check_job_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  if (!name.empty() && name.size() <= kMaximumNameBytes && std::ranges::all_of(name, is_allowed))
    return {};
  return Status::invalid_argument("a job's name has 1 to 64 letters, digits, '-', '_' and '.'");
}

std::string job_key(std::string_view name) {
  return std::string(kJobKeyPrefix).append(name);
}

std::string slot_key_prefix(std::string_view name, uint64_t run) {
  return job_key(name) + "/" + std::to_string(run) + "/";
}

std::string slot_key(std::string_view prefix, int slot) {
  static const auto& tags = *new std::vector(find_slot_tags());  // static objects may run a job
  return std::string(prefix) + "{" + std::to_string(tags[static_cast<std::size_t>(slot)]) + "}";
}

Result<uint64_t> count_changed(const Database& database, std::string_view name,
                               const JobRecord& record) {
  uint64_t changed = record.changed;
  if (!record.by_slot || record.finished) return changed;
  const EntryRange slots = database.prefix(slot_key_prefix(name, record.run));
  for (const auto& [key, text] : slots) {
    ASHLAR_TRY_ASSIGN(const JobRecord slot, JobRecord::parse(key, text));
    changed += slot.changed;
  }
  ASHLAR_TRY(slots.status());
  return changed;
}

}  // namespace ashlar::bulk
