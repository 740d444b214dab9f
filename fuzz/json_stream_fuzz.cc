// The reader behind C++ structs accepts no text that the parser refuses, refuses a document only
// for a value that does not fit, and reads the same values. With two more texts after zero bytes,
// merging their difference into the first gives a document.
#include <array>
#include <cstddef>
#include <string>

#include "ashlar/error.h"
#include "ashlar/json_stream.h"
#include "document/json_changes.h"
#include "document/json_text.h"
#include "fuzz.h"

namespace ashlar::json_stream_fuzz {
namespace {

namespace stream = json_stream;

void copy_value(stream::Input& in, void* target) {  // NOLINT(misc-no-recursion)
  auto& out = *static_cast<stream::Output*>(target);
  const auto element = [](stream::Input& from, void* to) {
    copy_value(from, to);
    static_cast<stream::Output*>(to)->text += ',';
  };
  const auto member = [](stream::Input& from, std::string_view name, void* to) {
    stream::write_string(*static_cast<stream::Output*>(to), name);
    static_cast<stream::Output*>(to)->text += ':';
    copy_value(from, to);
    static_cast<stream::Output*>(to)->text += ',';
  };
  switch (stream::next_token(in)) {
    case stream::Token::kArray:
      stream::open_container(out, '[');
      stream::read_array(in, element, target);
      return stream::close_container(out, ']');
    case stream::Token::kObject:
      stream::open_container(out, '{');
      stream::read_object(in, member, target);
      return stream::close_container(out, '}');
    case stream::Token::kString:
      return stream::write_string(out, stream::read_string(in));
    case stream::Token::kInteger:
      return stream::write_integer(out, stream::read_integer(in, INT64_MIN, UINT64_MAX));
    case stream::Token::kReal:
      return stream::write_double(out, stream::read_double(in));
    default:
      out.text += stream::read_null(in) ? "null" : stream::read_bool(in) ? "true" : "false";
  }
}

// The text of the members a and b. The members t, d and x are a time, a duration and bytes.
struct Record {
  stream::Output a, b;
};
constexpr std::array<stream::Member, 5> kMembers{{
    {R"("a":)", offsetof(Record, a), copy_value, nullptr},
    {R"("b":)", offsetof(Record, b), copy_value, nullptr},
    {R"("t":)", 0, [](stream::Input& in, void*) { stream::read_time(in, 1, INT64_MIN, INT64_MAX); },
     nullptr},
    {R"("d":)", 0, [](stream::Input& in, void*) { stream::read_duration(in, 1, 0, INT64_MAX); },
     nullptr},
    {R"("x":)", 0, [](stream::Input& in, void*) { stream::read_bytes(in); }, nullptr},
}};

bool accepts(std::string_view text, bool is_document, stream::Read read, void* value) {
  try {
    stream::read_document("k", text, read, value);
  } catch (const Error& error) {
    ASHLAR_CHECK(is_document == error.status().message().starts_with("k: the "));
    return false;
  }
  ASHLAR_CHECK(is_document);
  return true;
}

void check_reading(std::string_view text) {
  const Result<JsonValue> parsed = parse_json(text);
  if (stream::Output copy; accepts(text, parsed.ok(), copy_value, &copy))
    ASHLAR_CHECK(stream::same_document(copy.text, text));
  const auto read_record = [](stream::Input& in, void* to) {
    stream::read_struct(in, kMembers, to);
  };
  Record record;
  if (!accepts(text, parsed.ok(), read_record, &record)) return;
  for (const auto& [name, read] : {std::pair("a", record.a.text), std::pair("b", record.b.text)}) {
    const JsonValue* const member = parsed->find(name);
    ASHLAR_CHECK(member == nullptr ? read.empty() : stream::same_document(read, to_json(*member)));
  }
}

void check_merging(std::string_view stored, std::string_view before, std::string_view after) {
  if (!parse_json(stored).ok() || !parse_json(before).ok() || !parse_json(after).ok()) return;
  ASHLAR_CHECK(parse_json(merge_changes(stored, before, after).value()).ok());
  // If the program has read everything, the result is what it writes.
  const std::string spaced = std::string(before) + ' ';
  ASHLAR_CHECK(stream::same_document(merge_changes(spaced, before, after).value(), after));
}

}  // namespace
}  // namespace ashlar::json_stream_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar::json_stream_fuzz;
  const std::string_view input = ashlar::fuzz_input(data, size);
  check_reading(input);
  const std::size_t first = input.find('\0'), last = input.rfind('\0');
  if (first != last)
    check_merging(input.substr(0, first), input.substr(first + 1, last - first - 1),
                  input.substr(last + 1));
  return 0;
}
