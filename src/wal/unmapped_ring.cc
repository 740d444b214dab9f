#include "wal/unmapped_ring.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/huge_buffer.h"
#include "base/try.h"

namespace ashlar {
namespace {

class UnmappedRing final : public MappedFile {
 public:
  UnmappedRing(std::unique_ptr<File> file, HugeBuffer buffer, std::size_t size)
      : file_(std::move(file)), buffer_(std::move(buffer)), size_(size) {}

  const char* data() const override { return buffer_.data(); }
  std::size_t size() const override { return size_; }
  void write(std::size_t offset, std::string_view bytes) override {
    ASHLAR_CHECK(offset <= size_ && bytes.size() <= size_ - offset);
    std::copy(bytes.begin(), bytes.end(), buffer_.data() + offset);
  }
  bool is_mapped() const override { return false; }
  Status store(std::size_t offset, std::size_t bytes) override {
    return file_->write(offset, {data() + offset, bytes});
  }

 private:
  const std::unique_ptr<File> file_;
  HugeBuffer buffer_;  // page-aligned, as direct writes to segments require
  const std::size_t size_;
};

}  // namespace

Result<std::unique_ptr<MappedFile>> map_or_buffer_ring(Env& env, const std::string& path,
                                                       std::size_t bytes) {
  Result<std::unique_ptr<MappedFile>> mapped = env.map_file(path, bytes);
  if (!mapped.status().is(StatusCode::kUnsupported)) return mapped;
  ASHLAR_TRY_ASSIGN(std::unique_ptr<File> file,
                    env.open_file(path, {.mode = OpenMode::kReadWrite}));
  // LogWriter charges the ring to the memory budget.
  ASHLAR_TRY_ASSIGN(HugeBuffer buffer,
                    HugeBuffer::allocate(bytes, MemoryUse::kLog, nullptr, PageSize::kSmall));
  return std::unique_ptr<MappedFile>(
      std::make_unique<UnmappedRing>(std::move(file), std::move(buffer), bytes));
}

Status store_ring_range(MappedFile& ring, uint64_t from, uint64_t to) {
  while (from < to) {
    const uint64_t offset = from & (ring.size() - 1);
    const uint64_t bytes = std::min(to - from, ring.size() - offset);
    ASHLAR_TRY(ring.store(offset, bytes));
    from += bytes;
  }
  return {};
}

}  // namespace ashlar
