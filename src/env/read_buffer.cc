#include "env/read_buffer.h"

#include <cstring>

#include "base/no_wait.h"
#include "env/completion.h"

namespace ashlar {
namespace {

constexpr std::size_t kFewPagesBytes = std::size_t{32} << 10;
constexpr std::size_t kBytesPerPiece = 192;
// A read from the OS page cache takes less than this, and a nanosecond for each byte.
constexpr std::chrono::microseconds kCachedReadTime{25};

}  // namespace

bool ReadBuffer::is_full() const {
  return misses_.size() >= ReadPool::kMaximumReadsInFlight || !has_room(kFewPagesBytes);
}

void ReadBuffer::fetch(std::function<void()> done) {
  pool_->fetch(std::exchange(misses_, {}), std::move(done));
}

void ReadBuffer::fetch_and_wait() {
  if (waits_ == Waits::kCountedForWriter) pool_->counters.writer_reads += misses_.size();
  Completion fetched;
  fetch([&fetched] { fetched.set(); });
  fetched.wait();
}

std::optional<Status> ReadBuffer::find(const Source& source, uint64_t offset, char* to,
                                       std::size_t size) {
  auto found = pieces_.find({source.get(), offset, size});
  if (found == pieces_.end()) {
    found = pieces_.upper_bound({source.get(), offset, SIZE_MAX});
    if (found == pieces_.begin()) return std::nullopt;
    const FilePiece& around = (--found)->second;
    // The error of a larger piece may concern its other bytes.
    if (around.source != source || around.offset + around.size < offset + size ||
        !around.status.ok()) {
      return std::nullopt;
    }
  }
  const FilePiece& piece = found->second;
  if (piece.is_read) {
    if (piece.status.ok()) std::memcpy(to, piece.bytes.get() + (offset - piece.offset), size);
    return piece.status;
  }
  if (!NoWaitScope::is_active()) return std::nullopt;
  count_miss();
  return NoWaitScope::refuse();
}

void ReadBuffer::note_refusal(const Source& source, uint64_t offset, std::size_t size) {
  count_miss();
  if (FilePiece* const piece = add(source, offset, size)) misses_.push_back(piece);
}

void ReadBuffer::note_read(const Source& source, uint64_t offset, std::string_view bytes,
                           std::chrono::nanoseconds duration) {
  if (duration > kCachedReadTime + std::chrono::nanoseconds(bytes.size())) {
    count_miss();
    ++pool_->counters.reads;
    pool_->counters.nanoseconds += duration.count();
    if (waits_ == Waits::kCountedForWriter) ++pool_->counters.writer_reads;
  }
  // These may never be asked for again, so they leave room for fetches.
  if (waits_ != Waits::kKept || pool_->counters.buffered_bytes > kMaximumTotalBytes / 4) return;
  if (FilePiece* const piece = add(source, offset, bytes.size())) {
    bytes.copy(piece->bytes.get(), bytes.size());
    piece->is_read = true;
  }
}

void ReadBuffer::count_miss() {
  ++thread_misses_;
  has_missed_ = true;
}

bool ReadBuffer::has_room(std::size_t size) const {
  const std::size_t total = pool_->counters.buffered_bytes.load(std::memory_order_relaxed);
  const bool is_small = bytes_ < kFewPagesBytes && size <= 2 * kFewPagesBytes;
  return bytes_ + size <= kMaximumBytes && total + size <= kMaximumTotalBytes / (is_small ? 1 : 2);
}

FilePiece* ReadBuffer::add(const Source& source, uint64_t offset, std::size_t size) {
  if (!has_room(size)) return nullptr;
  const auto [added, is_new] = pieces_.try_emplace(
      {source.get(), offset, size},
      FilePiece{source, offset, size, std::make_unique_for_overwrite<char[]>(size)});
  if (!is_new) return nullptr;
  bytes_ += size + kBytesPerPiece;
  pool_->counters.buffered_bytes.fetch_add(size + kBytesPerPiece, std::memory_order_relaxed);
  return &added->second;
}

void ReadBuffer::drop_pieces() {
  misses_.clear();
  pieces_.clear();
  pool_->counters.buffered_bytes.fetch_sub(std::exchange(bytes_, 0), std::memory_order_relaxed);
}

}  // namespace ashlar
