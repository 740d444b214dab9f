// JSON as text: checked, found, squeezed and shown without being turned into objects, so that
// numbers and the order of members stay exactly as they were written.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ashlar/status.h"
#include "document/json_reader.h"

namespace ashlar::tools {

// Returns kInvalidArgument with "column N: reason", and fills `fault` unless it is null.
Status report_fault(std::size_t column, std::string_view reason, JsonFault* fault);

// kInvalidArgument with "column N: what is wrong", N counted in bytes from 1.
// `fault`, unless null, gets the same as data.
Status check_json(std::string_view text, JsonFault* fault = nullptr);
bool is_json(std::string_view text);

// Length of the value that `text` begins with: brackets and quotes are paired, nothing more is
// checked. 0 if it does not end.
std::size_t json_extent(std::string_view text);

// Valid JSON without the white space between its parts.
std::string compact_json(std::string_view text);
// False also for JSON that queries cannot read.
bool is_compact_json(std::string_view text);

// Steps through the members of a valid JSON object, which must outlive it.
class JsonMembers {
 public:
  explicit JsonMembers(std::string_view object) : rest_(object) {}

  // False after the last member.
  bool next();
  std::string name() const;
  // As JSON text.
  std::string_view value() const { return value_; }

 private:
  std::string_view rest_;
  std::string_view name_;  // with its quotes
  std::string_view value_;
};

// Valid JSON with DEL, C1 and direction characters escaped, which it may have in strings, and which
// a terminal would take for commands.
std::string escape_controls(std::string_view text);

// Valid JSON for a terminal, without control characters: on several lines if `indented`, with
// colours if `coloured`.
struct JsonStyle {
  bool indented = false;
  bool coloured = false;
};
std::string show_json(std::string_view text, JsonStyle style);

// `text` as a JSON string with its quotes. Bytes that are not UTF-8 become U+FFFD.
std::string json_string(std::string_view text);

}  // namespace ashlar::tools
