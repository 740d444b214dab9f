#include "tools/import/read_buffer.h"

#include <algorithm>
#include <cstring>

#include "base/try.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kFirstBufferBytes = std::size_t{256} << 10;

}  // namespace

Result<bool> ReadBuffer::more() {
  if (has_ended_) return false;
  if (end_ == capacity_) make_room();
  ASHLAR_TRY_ASSIGN(const std::size_t got, read_(data_.get() + end_, capacity_ - end_));
  end_ += got;
  has_ended_ = got == 0;
  return !has_ended_;
}

Status ReadBuffer::fill(std::size_t bytes) {
  while (end_ - begin_ < bytes && !has_ended_) ASHLAR_TRY(more().status());
  return {};
}

void ReadBuffer::make_room() {
  const std::string_view kept = view();
  if (kept.size() < capacity_ / 2) {
    std::memmove(data_.get(), kept.data(), kept.size());
  } else {
    const std::size_t capacity = std::max(kFirstBufferBytes, capacity_ * 2);
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::ranges::copy(kept, larger.get());
    data_ = std::move(larger);
    capacity_ = capacity;
  }
  begin_ = 0;
  end_ = kept.size();
}

}  // namespace ashlar::tools
