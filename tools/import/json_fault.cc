#include "tools/import/json_fault.h"

#include <algorithm>
#include <array>

#include "document/utf8.h"
#include "tools/format/json_text.h"

namespace ashlar::tools {
namespace {

struct Mistake {
  std::array<std::string_view, 6> starts;
  std::string_view reason;
};

constexpr std::array<Mistake, 7> kMistakes = {{
    {{"NaN", "nan", "-nan", "Infinity", "-Infinity", "inf"},
     "NaN or Infinity, which JSON does not have; replace it with null or put it in quotes"},
    {{"//", "/*", "#"}, "a comment, which JSON does not allow; remove it"},
    {{"```"}, "a Markdown code fence; remove this line"},
    {{"'"}, "single quotes; JSON needs double quotes (in Python, write it with json.dumps)"},
    {{"“", "”", "„", "‘", "’"}, "typographic quotes; replace them with straight double quotes"},
    {{"True", "False", "None", "undefined", "NULL"}, "a word that JSON spells true, false or null"},
    {{"ObjectId(", "ISODate(", "NumberLong(", "NumberInt(", "NumberDecimal(", "new Date("},
     "the syntax of MongoDB's shell; write the file with mongoexport"},
}};

// `rest` starts outside a string. `last` is the byte before it, blanks aside.
std::string_view mistake_at(std::string_view rest, char last, bool is_outside) {
  if (rest[0] == ',') {
    if (is_outside) return "a trailing comma; remove it, or put [ and ] around all the objects";
    const std::size_t next = rest.find_first_not_of(" \t\r\n", 1);
    if (next != std::string_view::npos && (rest[next] == '}' || rest[next] == ']')) {
      return "a trailing comma, which JSON does not allow; remove it";
    }
  }
  for (const Mistake& mistake : kMistakes) {
    for (const std::string_view start : mistake.starts) {
      if (!start.empty() && rest.starts_with(start)) return mistake.reason;
    }
  }
  const auto is_digit = [](char byte) { return byte >= '0' && byte <= '9'; };
  if (last == ':' && rest.size() > 1 && rest[0] == '0' && is_digit(rest[1])) {
    return "a number with a leading zero, which JSON does not allow; put it in quotes";
  }
  return {};
}

// Looks for a known mistake up to the offset at which the parser gave up.
bool find_mistake(std::string_view text, JsonFault* fault) {
  std::ptrdiff_t depth = 0;
  char last = 0;
  for (std::size_t at = 0; at < text.size() && at <= fault->offset; ++at) {
    const char byte = text[at];
    if (byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n') continue;
    if (const auto reason = mistake_at(text.substr(at), last, depth == 0); !reason.empty()) {
      *fault = {at, std::string(reason)};
      return true;
    }
    if (byte == '{' || byte == '[') ++depth;
    if (byte == '}' || byte == ']') --depth;
    if (byte == '"') {
      const std::size_t length = json_extent(text.substr(at));
      if (length == 0) return false;
      at += length - 1;
    }
    last = byte;
  }
  return false;
}

}  // namespace

JsonFault find_json_fault(std::string_view text, const TextInput& input) {
  const bool is_object = text.starts_with('{');
  JsonFault fault{0, "an object is expected"};
  if (is_object) (void)check_json(text, &fault);
  if (find_mistake(text, &fault)) return fault;
  if (const std::size_t bad = first_invalid_utf8(text); bad < text.size() && bad <= fault.offset) {
    return {bad, input.encoding_problem(text[bad])};
  }
  const std::string_view rest = text.substr(std::min(fault.offset, text.size()));
  if (is_object && json_extent(text) == 0 && json_extent(rest) == rest.size()) {
    fault.reason += "; is the object cut short?";
  }
  return fault;
}

}  // namespace ashlar::tools
