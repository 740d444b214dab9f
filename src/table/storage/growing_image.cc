#include "table/storage/growing_image.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/limits.h"
#include "base/try.h"

namespace ashlar {

Result<GrowingImage> GrowingImage::create(std::size_t expected_bytes, PageSize pages,
                                          MemoryBudget* budget) {
  GrowingImage image;
  ASHLAR_TRY_ASSIGN(image.buffer_, HugeBuffer::allocate_image(expected_bytes, budget, pages));
  image.size_ = kPageBytes;
  return image;
}

Status GrowingImage::make_room(std::size_t bytes) {
  if (!has_room(bytes)) {
    ASHLAR_TRY(buffer_.grow(std::max(size_ + bytes, buffer_.size() + buffer_.size() / 2)));
  }
  // Not the first piece: of an image that stays small no huge page is taken.
  for (; taken_ < size_ + bytes; taken_ += kTakenAtOnce) buffer_.take_pages(taken_, kTakenAtOnce);
  return {};
}

Status GrowingImage::append(std::string_view bytes) {
  ASHLAR_TRY(make_room(bytes.size()));
  std::memcpy(buffer_.data() + size_, bytes.data(), bytes.size());
  size_ += bytes.size();
  return {};
}

HugeBuffer GrowingImage::take() {
  buffer_.shrink(size_);
  size_ = 0;
  taken_ = kTakenAtOnce;
  return std::exchange(buffer_, HugeBuffer());
}

}  // namespace ashlar
