// One entry as one line of JSON, the form of import, export and --json:
//
//   {"key": "user:1", "value": {"name": "Alice"}}                  the value is a compact document
//   {"key": "note", "value_text": "not JSON"}                      the value is other UTF-8 text
//   {"key_base64": "AAE=", "value_base64": "/w=="}                 any bytes
//   {"key": "s", "value": 1, "expires_at_ms": 1900000000000}       milliseconds since 1970
//
// Each byte string has one written form, the first that can hold it; all forms are read.
//
// The keys that only ashlar-server reads have "db", or "type" and "elements" in place of a value:
//
//   {"db": 3, "key": "k", "value": 1}
//   {"db": 0, "key": "", "value": 1}                               the empty key needs "db"
//   {"key": "l", "type": "list", "elements": ["a", {"base64": "/w=="}]}         also "set"
//   {"key": "h", "type": "hash", "elements": [["field", "value"], ["f", "v", EXPIRES_AT_MS]]}
//   {"key": "z", "type": "zset", "elements": [["a", 1.5], ["b", "inf"]]}
//   {"key": "x", "type": "stream", "elements": [["5-0", "field", "value"]],
//    "last_id": "7-0", "max_deleted_id": "7-0", "entries_added": 2}
//
// After its entries, a stream's elements have each group, its consumers and its pending entries:
//
//   {"group": "g", "last_id": "5-0", "entries_read": 1}                   null if it is unknown
//   {"group": "g", "consumer": "c", "seen_at_ms": 9, "active_at_ms": 9}   null for never
//   {"group": "g", "consumer": "c", "pending": "5-0", "delivered_at_ms": 9, "deliveries": 1}
//
// A large collection takes consecutive lines. All but the last have "more": true, and all but the
// first have "offset", the number of elements before them. A stream's history is in its last line.
//
// A library of functions has a line without a key:
//
//   {"function_library": "#!lua name=…"}                           or "function_library_base64"
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "tools/format/json_text.h"
#include "types/elements.h"

namespace ashlar::tools {

// One line's share of a collection. Only the last line of a stream may have no elements.
struct CollectionPart {
  redis::KeyType type = redis::KeyType::kNone;
  uint64_t offset = 0;
  std::vector<redis::Element> elements;
  bool has_more = false;
  std::optional<redis::StreamHistory> history;
};

struct JsonLine {
  // Whether the embedded API cannot write it.
  bool is_server_key() const { return part || (database && (*database != 0 || key.empty())); }

  std::string key;
  std::string value;
  bool is_document = false;  // the value is known to be one that queries can read
  bool is_library = false;   // the value is the code of a function library, and there is no key
  std::optional<uint64_t> expires_at_ms;
  std::optional<int> database;
  std::optional<CollectionPart> part;  // in place of the value
};

// kInvalidArgument with "column N: what is wrong". A value under "value" is stored as the text that
// stands there, less white space, so that no number loses digits.
Result<JsonLine> parse_json_line(std::string_view line, JsonFault* fault = nullptr);

// Without a line end.
std::string format_json_line(std::string_view key, std::string_view value,
                             std::optional<uint64_t> expires_at_ms = {});
std::string format_json_line(const JsonLine& line);
// {"key": …} or {"key_base64": …}
std::string format_json_key(std::string_view key);

}  // namespace ashlar::tools
