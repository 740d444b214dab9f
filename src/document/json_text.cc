#include "document/json_text.h"

#include <charconv>
#include <cmath>
#include <cstring>
#include <iterator>
#include <optional>
#include <utility>

#include "base/check.h"
#include "document/json_reader.h"
#include "document/json_string.h"
#include "document/json_walker.h"
#include "document/utf8.h"

namespace ashlar {
namespace {

template <typename Integer>
void append_integer(Integer value, std::string* out) {
  char buffer[24];
  const auto end = std::to_chars(buffer, std::end(buffer), value).ptr;
  out->append(buffer, end);
}

void append_double(double value, std::string* out) {
  char buffer[32];  // the longest is -2.2250738585072014e-308
  const auto end = std::to_chars(buffer, std::end(buffer), value).ptr;
  const std::string_view text(buffer, static_cast<std::size_t>(end - buffer));
  out->append(text);
  if (text.find_first_of(".e") == std::string_view::npos) out->append(".0");
}

void append_array(const JsonValue::Array& elements, KeptSpelling kept, std::string* out) {
  out->push_back('[');
  for (const JsonValue& element : elements) {
    if (&element != elements.data()) out->push_back(',');
    append_json(element, out, kept);
  }
  out->push_back(']');
}

void append_object(const JsonValue& object, KeptSpelling kept, std::string* out) {
  out->push_back('{');
  for (const JsonValue::Member& member : object.as_object()) {
    if (&member != object.as_object().data()) out->push_back(',');
    const std::string_view spelled = object.spelling_of_name(member.name);
    if (kept == KeptSpelling::kAll && !spelled.empty()) {
      out->append(spelled);
    } else {
      append_json_string(member.name, out);
    }
    out->push_back(':');
    append_json(member.value, out, kept);
  }
  out->push_back('}');
}

// Of the string that begins at `quote` in valid JSON.
std::size_t closing_quote(std::string_view text, std::size_t quote) {
  uint64_t unused = 0;
  for (const char* at = &text[quote + 1];; at += 2) {
    at = json_walker_internal::end_of_plain(at, text.data() + text.size(), &unused);
    if (*at == '"') return static_cast<std::size_t>(at - text.data());
  }
}

// Copies valid JSON without its white space.
void append_unparsed(std::string_view text, KeptSpelling kept, std::string* out) {
  // With some space for what follows, so that a large text is not copied again at once.
  constexpr std::size_t kSpareBytes = 4096;
  if (text.size() > kSpareBytes) out->reserve(out->size() + text.size() + kSpareBytes);
  std::size_t copied = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (static_cast<unsigned char>(text[at]) <= ' ') {
      out->append(text.substr(copied, at - copied));
      copied = at + 1;
    } else if (text[at] == '"') {
      const std::size_t quote = std::exchange(at, closing_quote(text, at));
      const std::string_view content = text.substr(quote + 1, at - quote - 1);
      if (kept == KeptSpelling::kAll || !has_optional_escape(content)) continue;
      out->append(text.substr(copied, quote - copied));
      append_json_string(unescape_json(content), out);
      copied = at + 1;
    }
  }
  out->append(text.substr(copied));
}

}  // namespace

Result<JsonValue> parse_json(std::string_view text) {
  return read_json(text, {});
}

void append_json(const JsonValue& value, std::string* out, KeptSpelling kept) {
  if (const std::string_view spelled = value.spelling(); !spelled.empty()) {
    if (value.is_unparsed()) {
      append_unparsed(spelled, kept, out);
      return;
    }
    if (kept == KeptSpelling::kAll || (kept == KeptSpelling::kNumbers && value.is_number())) {
      out->append(spelled);
      return;
    }
  }
  switch (value.kind()) {
    case JsonValue::Kind::kNull:
      out->append("null");
      return;
    case JsonValue::Kind::kBool:
      out->append(value.as_bool() ? "true" : "false");
      return;
    case JsonValue::Kind::kInt:
      append_integer(value.as_int(), out);
      return;
    case JsonValue::Kind::kUint:
      append_integer(value.as_uint(), out);
      return;
    case JsonValue::Kind::kDouble:
      append_double(value.as_double(), out);
      return;
    case JsonValue::Kind::kBigNumber:
      out->append(value.as_text());
      return;
    case JsonValue::Kind::kString:
      append_json_string(value.as_text(), out);
      return;
    case JsonValue::Kind::kArray:
      append_array(value.as_array(), kept, out);
      return;
    case JsonValue::Kind::kObject:
      append_object(value, kept, out);
      return;
  }
}

std::string to_json(const JsonValue& value, KeptSpelling kept) {
  std::string out;
  append_json(value, &out, kept);
  return out;
}

}  // namespace ashlar
