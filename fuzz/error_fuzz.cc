// Error replies from any bytes. As a message, the bytes never change the kind [RESP-4]. As wire
// text, they keep their meaning when a node relays them.
#include <string>

#include "base/check.h"
#include "fuzz.h"
#include "resp/error.h"

namespace ashlar::error_fuzz {
namespace {

void check_round_trip(const redis::Error& error) {
  const std::string text = redis::write_error(error);
  ASHLAR_CHECK(text.find_first_of("\r\n") == std::string::npos);
  const redis::Error read = redis::read_error(text);
  ASHLAR_CHECK(read.kind == error.kind);
  ASHLAR_CHECK(redis::kind_of(redis::error_status(error)) == error.kind);
  const bool is_one_line = error.message.find_first_of("\r\n") == std::string::npos;
  if (is_one_line && error.kind != redis::ErrorKind::kOther) ASHLAR_CHECK(read == error);
}

void check(std::string_view bytes) {
  check_round_trip(redis::read_error(bytes));
  check_round_trip(redis::error_by_first_word(bytes));
  for (int number = 1; number <= static_cast<int>(redis::ErrorKind::kOther); ++number) {
    const auto kind = static_cast<redis::ErrorKind>(number);
    check_round_trip({kind, std::string(bytes), false});
    check_round_trip({kind, std::string(bytes), true});
    const Status failure(redis::status_code_of(kind), std::string(bytes));
    ASHLAR_CHECK(failure.is(redis::status_code_of(redis::kind_of(failure))));
    ASHLAR_CHECK(!redis::is_generic(kind) || !redis::is_retryable(kind));
  }
}

}  // namespace
}  // namespace ashlar::error_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::error_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
