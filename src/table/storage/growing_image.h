// The image of a file that is being written.
#pragma once

#include <cstddef>
#include <string_view>

#include "ashlar/result.h"
#include "base/huge_buffer.h"

namespace ashlar {

// Bytes in memory that grow at their end. Errors: kOutOfMemory.
//
// Threads: one at a time.
class GrowingImage {
 public:
  // Begins with a page of zeros, for the header. Appending beyond `expected_bytes` moves what is
  // there.
  static Result<GrowingImage> create(std::size_t expected_bytes, PageSize pages,
                                     MemoryBudget* budget);

  std::size_t size() const { return size_; }
  char* data() { return buffer_.data(); }
  // Whether so many more leave it where it is.
  bool has_room(std::size_t bytes) const { return bytes <= buffer_.size() - size_; }
  Status append(std::string_view bytes);
  // All of it, cut to its size; leaves this empty.
  HugeBuffer take();

 private:
  static constexpr std::size_t kTakenAtOnce = std::size_t{2} << 20;

  Status make_room(std::size_t bytes);

  HugeBuffer buffer_;
  std::size_t size_ = 0;
  std::size_t taken_ = kTakenAtOnce;  // bytes whose pages are taken, or will be when touched
};

}  // namespace ashlar
