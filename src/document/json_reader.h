// The JSON parser (RFC 8259). It checks all of a text and builds only the values that are wanted,
// so that memory follows the wanted parts and not the size of the document.
#pragma once

#include <cstddef>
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

}  // namespace ashlar
