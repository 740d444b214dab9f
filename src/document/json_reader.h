// The JSON parser (RFC 8259). It checks all of a text and builds only the values that are wanted,
// so that memory follows the wanted parts and not the size of the document.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "document/json_parts.h"
#include "document/json_text.h"
#include "document/json_value.h"

namespace ashlar {

struct JsonReading {
  // Null: everything.
  const WantedParts::Node* wanted = nullptr;
  // Object members that are not wanted stay as JsonValue::unparsed() instead of being left out.
  bool keeps_rest = false;
  std::size_t most_values = kMaximumJsonValues;
};

// Errors of parse_json(). Threads: any.
Result<JsonValue> read_json(std::string_view text, const JsonReading& reading);

// The kInvalidArgument that parse_json() would give, if any. Builds no values.
Status check_json_document(std::string_view text);

struct JsonFault {
  std::size_t offset = 0;
  std::string reason;
};
// Checks only the grammar and the encoding: a name may stand twice, and any depth is allowed.
std::optional<JsonFault> find_grammar_fault(std::string_view text);

// Whether the text is JSON that parse_json() refuses for its depth.
bool is_too_deep_json(std::string_view text);

struct LocatedMember {
  std::string_view value;   // a part of the text; empty if there is no such member
  bool has_blanks = false;  // anywhere between the tokens of the text
};
// As check_json_document(), and finds the value at the one path of `wanted`, through objects only.
Result<LocatedMember> locate_member(std::string_view text, const WantedParts::Node& wanted);

}  // namespace ashlar
