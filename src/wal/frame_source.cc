#include "wal/frame_source.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/try.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

constexpr std::size_t kLargestWindow = 256 << 10;

}  // namespace

Result<std::string_view> ReadWindow::read(const File& file, uint64_t offset, uint64_t position,
                                          std::size_t bytes, uint64_t left) {
  if (find(position, bytes) == nullptr) {
    const std::size_t wanted = std::min<uint64_t>(std::max(bytes, next_bytes_), left);
    next_bytes_ = std::min(2 * next_bytes_, kLargestWindow);
    bytes_.resize(wanted);
    if (wanted <= kLargestWindow && bytes_.capacity() > 2 * kLargestWindow) bytes_.shrink_to_fit();
    start_ = position;
    Status status = file.read(offset, bytes_.data(), wanted);
    if (!status.ok()) {
      forget();
      return status;
    }
  }
  return std::string_view(bytes_).substr(position - start_, bytes);
}

Result<std::unique_ptr<SegmentSource>> SegmentSource::open(Env& env, const std::string& folder,
                                                           const SegmentInfo& info) {
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file,
                    env.open_file(segment_path(folder, info.number), {}));
  file->advise(0, kLogBlockBytes + info.capacity, File::Advice::kSequential);
  return std::make_unique<SegmentSource>(info, std::move(file));
}

Result<std::string_view> SegmentSource::read(uint64_t position, std::size_t bytes) {
  if (const char* const here = window_.find(position, bytes)) return std::string_view(here, bytes);
  return read_from_file(position, bytes);
}

[[gnu::noinline]] Result<std::string_view> SegmentSource::read_from_file(uint64_t position,
                                                                         std::size_t bytes) {
  if (!reach_) ASHLAR_TRY(find_reach());
  const uint64_t reach = *reach_;
  if (position < info_.start || position > reach || bytes > reach - position) {
    return std::string_view();
  }
  const auto found =
      window_.read(*file_, info_.offset_of(position), position, bytes, reach - position);
  if (!found.status().is(StatusCode::kCorruption)) return found;
  // A live writer may have ended the segment.
  ASHLAR_TRY(find_reach());
  return *reach_ < reach ? read(position, bytes) : found;
}

void SegmentSource::forget() {
  window_.forget();
  reach_.reset();
}

uint64_t SegmentSource::end_of_data() const {
  return position_of(file_->end_of_data());
}

void SegmentSource::uncache_before(uint64_t position) const {
  if (position > info_.start) file_->advise(0, info_.offset_of(position), File::Advice::kNotNeeded);
}

// The nearest within the segment.
uint64_t SegmentSource::position_of(uint64_t offset) const {
  return info_.start + std::min(offset - std::min(offset, kLogBlockBytes), info_.capacity);
}

Status SegmentSource::find_reach() {
  ASHLAR_TRY_ASSIGN(const uint64_t bytes, file_->size());
  reach_ = position_of(bytes);
  return {};
}

Status SegmentSource::check_length(uint64_t position) {
  ASHLAR_TRY(find_reach());
  if (*reach_ == info_.end()) return {};
  const std::string found =
      position < *reach_ ? place(position) + "frame does not verify, and " : path() + ": ";
  return Status::corruption(found + "the file ends at offset " +
                            std::to_string(info_.offset_of(*reach_)) + ", its header says more");
}

std::string SegmentSource::place(uint64_t position) const {
  return path() + ": offset " + std::to_string(info_.offset_of(position)) + ": ";
}

Result<std::unique_ptr<RingSource>> RingSource::open(Env& env, const std::string& folder) {
  Result<std::unique_ptr<File>> file = env.open_file(join_path(folder, kLogRingName), {});
  if (file.status().is(StatusCode::kNotFound)) return std::unique_ptr<RingSource>();
  if (!file.ok()) return std::move(file).status();
  ASHLAR_TRY_ASSIGN(const uint64_t size, (*file)->size());
  if (size < kLogBlockBytes || !std::has_single_bit(size)) return std::unique_ptr<RingSource>();
  return std::unique_ptr<RingSource>(new RingSource(std::move(file).value(), size));
}

Result<std::string_view> RingSource::read(uint64_t position, std::size_t bytes) {
  if (bytes > size_ || position > limit_ || bytes > limit_ - position) return std::string_view();
  const uint64_t offset = position & (size_ - 1);
  const std::size_t first = size_ - offset;
  if (bytes <= first) {
    return window_.read(*file_, offset, position, bytes, std::min(first, limit_ - position));
  }
  around_the_end_.resize(bytes);
  ASHLAR_TRY(file_->read(offset, around_the_end_.data(), first));
  ASHLAR_TRY(file_->read(0, around_the_end_.data() + first, bytes - first));
  return std::string_view(around_the_end_);
}

Result<std::optional<VerifiedFrame>> read_frame(FrameSource& source, uint64_t generation,
                                                uint64_t position, uint64_t end) {
  VerifiedFrame frame;
  ASHLAR_TRY_ASSIGN(const bool found, read_frame_into(&frame, source, generation, position, end));
  return found ? std::optional(frame) : std::nullopt;
}

Result<bool> read_frame_into(VerifiedFrame* frame, FrameSource& source, uint64_t generation,
                             uint64_t position, uint64_t end) {
  ASHLAR_TRY_ASSIGN(const std::string_view front, source.read(position, kFrameHeaderBytes));
  const std::optional<FrameHeader> header = decode_frame_header(front);
  if (!header || header->length > end - position) return false;
  // The next read may take its place, with what a live writer has put there since.
  char header_bytes[kFrameHeaderBytes];
  std::memcpy(header_bytes, front.data(), kFrameHeaderBytes);
  frame->header = {header->length, header->kind, header->sequence, header->unsynced};
  frame->operations = {};
  uint32_t digest = 0;
  if (header->kind == FrameKind::kCommit) {
    ASHLAR_TRY_ASSIGN(const std::string_view bytes, source.read(position, header->length));
    if (bytes.empty()) return false;
    frame->operations = bytes.substr(kFrameHeaderBytes);
    const Result<uint32_t> verified = verify_operations(frame->operations);
    if (!verified.ok()) return false;
    digest = *verified;
  }
  return frame_verifies({header_bytes, kFrameHeaderBytes}, digest, generation, position);
}

}  // namespace ashlar
