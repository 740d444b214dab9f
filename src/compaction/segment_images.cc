#include "compaction/segment_images.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <system_error>
#include <utility>

#include "base/background_thread.h"
#include "base/limits.h"
#include "base/prefetch.h"

namespace ashlar {

SegmentImages::SegmentImages(const JobContext& context, std::vector<SegmentInfo> segments,
                             const std::vector<LoggedValue>& values, PageSize pages)
    : segments_(std::move(segments)), values_(values), images_(segments_.size()) {
  for (std::size_t i = 0; i < segments_.size(); ++i) {
    const std::size_t bytes = kLogBlockBytes + segments_[i].capacity;
    if (!context.may_keep_image(bytes)) continue;
    auto memory = HugeBuffer::allocate_used(bytes, MemoryUse::kTable, &context.budget, pages);
    if (memory.ok()) images_[i] = std::move(memory).value();
  }
  if (segments_.size() < 2) return;
  try {
    other_ = start_background_thread([this] { fill_some(); });
  } catch (const std::system_error&) {  // finish() fills all of them
  } catch (const std::bad_alloc&) {
  }
}

SegmentImages::~SegmentImages() {
  next_.store(segments_.size());
  if (other_.joinable()) other_.join();
}

std::vector<HugeBuffer> SegmentImages::finish() {
  fill_some();
  if (other_.joinable()) other_.join();
  return std::move(images_);
}

void SegmentImages::fill_some() {
  for (std::size_t i = next_.fetch_add(1); i < segments_.size(); i = next_.fetch_add(1)) {
    if (images_[i]) fill(segments_[i], &images_[i]);
  }
}

void SegmentImages::fill(const SegmentInfo& segment, HugeBuffer* image) const {
  constexpr std::size_t kTakenAtOnce = std::size_t{2} << 20;
  std::size_t taken = 0;
  auto value = std::partition_point(values_.begin(), values_.end(), [&](const LoggedValue& each) {
    return each.log_position < segment.start;
  });
  for (; value != values_.end() && value->log_position < segment.end(); ++value) {
    const std::string_view operation = value->operation;
    const uint64_t offset = segment.offset_of(value->log_position);
    // Not all of them first: what the system has just cleared is still in the processor's caches.
    for (; taken < offset + operation.size(); taken += kTakenAtOnce) {
      image->take_pages(taken, kTakenAtOnce);
    }
    prefetch_behind(operation.data(), operation.size());
    prefetch_behind(image->data() + offset, operation.size());
    std::memcpy(image->data() + offset, operation.data(), operation.size());
  }
}

}  // namespace ashlar
