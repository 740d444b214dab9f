// The numbers and strings of which RDB data is made, read from a stream of bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/result.h"

namespace ashlar::redis::rdb {

// After the first error, every call returns 0 or an empty string, and status() keeps the error.
// Bad bytes are kInvalidArgument. Memory is taken only for bytes that have arrived, so a damaged
// length costs little.
//
// Threads: one.
class Input {
 public:
  // The next bytes, valid until the next call; empty at the end.
  using NextChunk = std::function<Result<std::string_view>()>;

  // A string above `maximum_string_bytes` is kTooLarge.
  Input(NextChunk next_chunk, std::size_t maximum_string_bytes)
      : next_chunk_(std::move(next_chunk)), maximum_string_bytes_(maximum_string_bytes) {}
  // `bytes` must outlive it.
  Input(std::string_view bytes, std::size_t maximum_string_bytes)
      : unread_(bytes), maximum_string_bytes_(maximum_string_bytes) {}

  bool ok() const { return status_.ok(); }
  const Status& status() const { return status_; }
  void fail(Status status);
  void fail(std::string_view problem) { fail(Status::invalid_argument(std::string(problem))); }
  // Of the bytes that were read.
  uint64_t offset() const { return offset_; }
  uint64_t checksum() const { return checksum_; }
  bool is_at_end();

  unsigned char byte() { return static_cast<unsigned char>(little_endian(1)); }
  uint64_t little_endian(std::size_t count);
  uint64_t big_endian(std::size_t count);
  std::string bytes(uint64_t count);
  // A number in the encoding of lengths.
  uint64_t length() { return length_from(byte()); }
  // In any of its encodings: plain, as an integer, or compressed with LZF.
  std::string string();
  // Counts bytes that the data stands for but does not hold. They may exceed the largest string by
  // a fixed multiple of the bytes that were read; more are kTooLarge.
  bool expand(uint64_t bytes);

 private:
  // Between 1 and `most` bytes, unless it fails.
  std::string_view take(uint64_t most);
  uint64_t length_from(unsigned first);
  bool allows(uint64_t string_bytes);

  NextChunk next_chunk_;
  std::string_view unread_;
  const std::size_t maximum_string_bytes_;
  uint64_t offset_ = 0;
  uint64_t expanded_bytes_ = 0;
  uint64_t checksum_ = 0;
  Status status_;
};

// The number whose low `bits` bits are those of `value`, in two's complement.
constexpr int64_t sign_extended(uint64_t value, std::size_t bits) {
  return static_cast<int64_t>(value << (64 - bits)) >> (64 - bits);
}

}  // namespace ashlar::redis::rdb
