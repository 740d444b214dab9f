#include "index/stored_document.h"

#include <cstdint>
#include <string>
#include <utility>

#include "ashlar/query.h"
#include "base/printable.h"
#include "document/json_reader.h"

namespace ashlar {
namespace {

static_assert(kMaximumJsonDepth == kMaximumDocumentDepth);

Result<bool> parse_up_to(std::size_t most_values, std::string_view value, const WantedParts& wanted,
                         JsonValue* document) {
  // read_parts() is faster but has no limit. Each value takes two bytes of text at least.
  if (value.size() < 2 * kMaximumJsonValues && read_parts(value, wanted, document)) return true;
  auto parsed = read_json(value, {.wanted = &wanted.root(), .most_values = most_values});
  if (parsed.status().is(StatusCode::kTooLarge)) return parsed.status();
  if (!parsed.ok()) return false;
  *document = std::move(parsed).value();
  return true;
}

}  // namespace

Result<bool> parse_document(std::string_view value, const WantedParts& wanted,
                            JsonValue* document) {
  Result<bool> is_document = parse_up_to(kMaximumJsonValues, value, wanted, document);
  if (is_document.ok() && !*is_document && is_too_deep_json(value)) {
    is_document =
        Status::too_large("the value is nested more than " + std::to_string(kMaximumJsonDepth) +
                          " deep, which queries and indexes cannot read; flatten it, or keep it "
                          "under another prefix");
  }
  return is_document;
}

bool parse_front_of_document(std::string_view value, const WantedParts& wanted,
                             JsonValue* document) {
  if (value.size() >= 2 * kMaximumJsonValues || !read_leading_parts(value, wanted, document))
    return false;
  if (value.size() <= std::size_t{2} * kMaximumJsonDepth) return true;
  unsigned brackets = 0;
  for (const char byte : value) brackets += (byte == '[') + (byte == '{');
  return brackets < kMaximumJsonDepth;
}

bool parse_indexed_document(std::string_view value, const WantedParts& wanted,
                            JsonValue* document) {
  return parse_up_to(SIZE_MAX, value, wanted, document).value();
}

Status about_document(std::string_view key, const Status& status) {
  return {status.code(), "key '" + printable(key) + "': " + std::string(status.message())};
}

}  // namespace ashlar
