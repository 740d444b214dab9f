// Bytes that are put together, or replaced, for each record that is written.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string_view>

#include "base/coding.h"

namespace ashlar {

// Unlike a std::string it hands out room without filling it, and takes a short key without a call.
// What makes it grow throws std::bad_alloc if there is no memory, and has added nothing then.
//
// Threads: one at a time.
class ByteBuffer {
 public:
  ByteBuffer() = default;
  ByteBuffer(const ByteBuffer&) = delete;
  ByteBuffer& operator=(const ByteBuffer&) = delete;

  // Valid until it grows.
  const char* data() const { return data_.get(); }
  std::string_view view() const { return {data_.get(), size_}; }
  std::size_t size() const { return size_; }
  std::size_t capacity() const { return capacity_; }

  // Adds so many bytes, for the caller to fill; returns the first.
  char* extend(std::size_t bytes) {
    if (bytes > capacity_ - size_) [[unlikely]]
      grow(size_ + bytes);
    size_ += bytes;
    return data_.get() + size_ - bytes;
  }
  // `bytes` must not be its own.
  void assign(std::string_view bytes) {
    clear();
    copy_key_bytes(extend(bytes.size()), bytes.data(), bytes.size());
  }
  // Keeps its memory.
  void clear() { size_ = 0; }
  // The same, without the memory.
  void reset() {
    data_.reset();
    size_ = capacity_ = 0;
  }

 private:
  [[gnu::noinline]] void grow(std::size_t least) {
    const std::size_t capacity = std::max(least, 2 * capacity_);
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::copy_n(data_.get(), size_, larger.get());
    data_ = std::move(larger);
    capacity_ = capacity;
  }

  std::unique_ptr<char[]> data_;
  std::size_t size_ = 0;
  std::size_t capacity_ = 0;
};

}  // namespace ashlar
