// Reads requests of the Redis protocol: arrays of bulk strings, and inline commands.
//
//   *2\r\n$3\r\nGET\r\n$1\r\nk\r\n          GET k\r\n
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::redis {

struct RequestLimits {
  std::size_t arguments = std::size_t{1} << 21;
  std::size_t argument_bytes = std::size_t{512} << 20;
  std::size_t request_bytes = std::size_t{1} << 30;
  // Tighter limits apply, so that a client that has not authenticated cannot take much memory.
  bool is_unauthenticated = false;
};

// [RESP-2] An announced length allocates nothing, and one above a limit is refused at once.
// [RESP-3] The work is linear in the input, however it is split.
//
// Threads: one at a time.
class RequestParser {
 public:
  enum class Outcome : unsigned char { kRequest, kIncomplete, kError };

  // Reads the request at the start of `input`.
  //   kRequest     its arguments, if it has any, are appended as views of `input`, and *consumed is
  //                its length. An inline command is unquoted in place.
  //   kIncomplete  call again with the same bytes, wherever they are then, and more.
  //   kError       see error(). The connection cannot go on.
  Outcome parse(std::span<char> input, const RequestLimits& limits,
                std::vector<std::string_view>* arguments, std::size_t* consumed);

  // Sets error(), also for a fault that the caller has found.
  Outcome fail(std::string_view reason);
  // "Protocol error: …"
  const std::string& error() const { return error_; }

 private:
  // Each advances checked_ past what it has read.
  Outcome parse_array(std::string_view input, const RequestLimits& limits,
                      std::vector<std::string_view>* arguments);
  Outcome parse_count(std::string_view input, const RequestLimits& limits);
  Outcome parse_bulk(std::string_view input, const RequestLimits& limits, std::string_view* bulk);
  Outcome parse_inline(std::span<char> input, std::vector<std::string_view>* arguments);

  std::size_t checked_ = 0;  // bytes of the current request
  std::size_t missing_arguments_ = 0;
  std::string error_;
};

}  // namespace ashlar::redis
