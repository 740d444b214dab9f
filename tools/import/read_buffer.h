// A window on a stream of bytes, in which a parser can look ahead as far as it needs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "ashlar/result.h"

namespace ashlar::tools {

// Waits for at least one byte and returns at most `bytes`; 0 at the end.
using ReadBytes = std::function<Result<std::size_t>(char* to, std::size_t bytes)>;

// It grows to hold whatever is not consumed, so its users must limit their lookahead. Errors are
// those of the stream.
//
// Threads: one.
class ReadBuffer {
 public:
  explicit ReadBuffer(ReadBytes read) : read_(std::move(read)) {}

  // The bytes read and not consumed. They stay in place until the next more() or fill().
  std::string_view view() const { return {data_.get() + begin_, end_ - begin_}; }
  void consume(std::size_t bytes) { begin_ += bytes; }
  // Whether view() has all the rest of the stream.
  bool has_ended() const { return has_ended_; }

  // Reads once; false at the end of the stream.
  Result<bool> more();
  // Reads until view() has `bytes` or the stream ends.
  Status fill(std::size_t bytes);

 private:
  void make_room();

  ReadBytes read_;
  std::unique_ptr<char[]> data_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  bool has_ended_ = false;
};

}  // namespace ashlar::tools
