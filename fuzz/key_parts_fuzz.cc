// Keys from parts, and times, from any text. What is accepted is written again as it was read.
#include <string>

#include "ashlar/key.h"
#include "base/check.h"
#include "document/utf8.h"
#include "fuzz.h"

namespace ashlar::key_parts_fuzz {
namespace {

void check_as_key(std::string_view text) {
  const Result<std::vector<KeyPart>> parts = parse_key(text);
  ASHLAR_CHECK(!parts.ok() || join_key(*parts) == text);
}

void check_as_part(std::string_view text) {
  const std::string key = make_key(text, -1);
  const Result<std::vector<KeyPart>> parts = parse_key(key);
  const std::vector<KeyPart> expected{std::string(text), int64_t{-1}};
  ASHLAR_CHECK(is_utf8(key) && parts.ok() && *parts == expected);
}

void check_as_time(std::string_view text) {
  const Result<Time> time = Time::parse(text);
  ASHLAR_CHECK(!time.ok() || Time::parse(time->to_string()).value() == *time);
}

}  // namespace
}  // namespace ashlar::key_parts_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = ashlar::fuzz_input(data, size);
  ashlar::key_parts_fuzz::check_as_key(text);
  ashlar::key_parts_fuzz::check_as_part(text);
  ashlar::key_parts_fuzz::check_as_time(text);
  return 0;
}
