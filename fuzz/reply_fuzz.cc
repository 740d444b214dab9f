// Replies from any bytes. However the input is split, the parser gives the same replies, and a
// reply that is written again parses to the same.
#include <algorithm>
#include <string>

#include "base/check.h"
#include "fuzz.h"
#include "resp/reply_parser.h"

namespace ashlar::reply_fuzz {
namespace {

// The replies before the first error, in RESP3.
std::string rewrite(std::string_view bytes, std::size_t piece, std::size_t most_bytes) {
  redis::ReplyParser parser([&](std::span<char> buffer) -> Result<std::size_t> {
    if (bytes.empty()) return Status::io_error("the end");
    const std::size_t count = bytes.copy(buffer.data(), std::min(piece, buffer.size()));
    bytes.remove_prefix(count);
    return count;
  });
  std::string written;
  redis::Reply reply(&written, redis::Protocol::kResp3);
  for (auto value = parser.next(most_bytes); value.ok(); value = parser.next(most_bytes)) {
    value->write_to(reply);
  }
  return written;
}

void check(std::string_view bytes) {
  constexpr std::size_t kMostBytes = std::size_t{1} << 16;
  const std::string whole = rewrite(bytes, SIZE_MAX, kMostBytes);
  ASHLAR_CHECK(rewrite(bytes, 1, kMostBytes) == whole && rewrite(bytes, 7, kMostBytes) == whole);
  ASHLAR_CHECK(rewrite(whole, SIZE_MAX, SIZE_MAX) == whole);
}

}  // namespace
}  // namespace ashlar::reply_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::reply_fuzz::check(ashlar::fuzz_input(data, size));
  return 0;
}
