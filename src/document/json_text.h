// JSON as text (RFC 8259), parsed, and written in its compact form.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/json_quoting.h"
#include "document/json_value.h"

namespace ashlar {

// Deepest nesting of arrays and objects that is read.
constexpr int kMaximumJsonDepth = 256;
// Most values that are built from one text; each takes about 50 bytes. Parts that are only checked
// or copied do not count.
constexpr std::size_t kMaximumJsonValues = std::size_t{1} << 22;

// The one value in `text`, white space around it aside.
//   kInvalidArgument  no JSON, or a name twice in one object, or nested too deep, or not UTF-8. The
//                     message has the offset where it can be told.
//   kTooLarge         more than kMaximumJsonValues values.
// Throws std::bad_alloc: without memory nobody knows whether the text is JSON, and no caller may
// take that for an answer. Threads: any.
Result<JsonValue> parse_json(std::string_view text);

// Which parsed values are written as they were read. The others get their canonical form: doubles
// the shortest that reads back the same, always with a '.' or an exponent, and strings only the
// escapes that JSON requires.
enum class KeptSpelling : unsigned char {
  kNone,     // for fingerprints; not for unparsed values
  kNumbers,  // for results
  kAll,      // for documents that are stored again
};

// Compact text: no white space, members in their order. Cannot fail: a JsonValue holds only what
// JSON can say.
void append_json(const JsonValue& value, std::string* out,
                 KeptSpelling kept = KeptSpelling::kNumbers);
std::string to_json(const JsonValue& value, KeptSpelling kept = KeptSpelling::kNumbers);

}  // namespace ashlar
