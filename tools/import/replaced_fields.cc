#include "tools/import/replaced_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fields.h"

namespace ashlar::tools {
namespace {

// Later unchanged documents are examined only while a field seems lost.
constexpr uint64_t kExaminedEqualDocuments = 200;
constexpr std::size_t kMaximumFieldNames = 10'000;

// Hashes the names of an object's members (FNV-1a). `text` need not be valid JSON.
uint64_t hash_of_names(std::string_view text) {
  uint64_t hash = 0xcbf29ce484222325;
  int64_t depth = 0;
  bool in_string = false;
  bool in_value = false;
  bool is_escaped = false;
  for (const char byte : text) {
    if (!in_value) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
    if (byte == '"' && !is_escaped) in_string = !in_string;
    is_escaped = byte == '\\' && !is_escaped;
    if (in_string) continue;
    if (byte == '{' || byte == '[') ++depth;
    if (byte == '}' || byte == ']') --depth;
    if (depth == 1 && (byte == ':' || byte == ',')) in_value = byte == ':';
  }
  return hash;
}

}  // namespace

Status ReplacedFields::add(const Database& db, std::span<const SourceEntry> entries) {
  std::vector<std::string_view> keys;
  for (const SourceEntry& read : entries) keys.emplace_back(read.entry.key);
  const auto values = db.get_many(keys);
  if (values.status().is(StatusCode::kWrongType)) {
    if (entries.size() == 1) compare("", entries[0]);
    for (std::size_t at = 0; entries.size() > 1 && at < entries.size(); ++at)
      ASHLAR_TRY(add(db, entries.subspan(at, 1)));
    return {};
  }
  ASHLAR_TRY(values.status());
  for (std::size_t at = 0; at < entries.size(); ++at) {
    if (const auto& old = (*values)[at]) compare(*old, entries[at]);
  }
  return {};
}

void ReplacedFields::compare(std::string_view old, const SourceEntry& read) {
  const std::string& document = read.entry.value;
  if (++count_ > kExaminedEqualDocuments && lost_.empty() && old == document) return;
  const uint64_t names = hash_of_names(old);
  if (keeps_value_ && lost_.empty() && names == kept_names_) return;
  if (!is_json_object(old)) {
    if (other_value_.line == 0) other_value_ = {read.line, read.entry.key};
    return;
  }
  if (new_names_.size() > kMaximumFieldNames || old_names_.size() > kMaximumFieldNames) return;
  for (JsonMembers members(document); members.next();) {
    if (new_names_.insert(members.name()).second) lost_.erase(members.name());
  }
  kept_names_ = names;
  for (JsonMembers members(old); members.next();) {
    const std::string name = members.name();
    old_names_.insert(name);
    if (!new_names_.contains(name)) kept_names_.reset();
    if (members.value() == "null") continue;
    if (!new_names_.contains(name)) {
      lost_.try_emplace(name, read.line, read.entry.key);
    } else if (!keeps_value_ && !find_key_field({name}, "")) {
      keeps_value_ = field_value(document, name) == members.value();
      if (changed_.line == 0) changed_ = {read.line, read.entry.key};
    }
  }
}

std::string ReplacedFields::problem() const {
  Place place = other_value_;
  std::string replaced = "a value that is no document";
  if (!lost_.empty()) {
    place = lost_.begin()->second;
    replaced = fmt::format("a document with the field {}, which this file lacks",
                           quoted_excerpt(lost_.begin()->first));
  } else if (changed_.line != 0 && !keeps_value_ &&
             !std::ranges::includes(old_names_, new_names_)) {
    place = changed_;
    replaced = "a document with other fields and values";
  }
  if (place.line == 0) return {};
  return fmt::format(
      "line {}, the key {} would replace {}; keep the tables apart with --prefix TEXT, or give "
      "--replace",
      place.line, quoted_excerpt(place.key), replaced);
}

}  // namespace ashlar::tools
