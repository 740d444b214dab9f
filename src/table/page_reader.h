// The places that a table's pages can be read from, behind one question.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/huge_buffer.h"
#include "table/cache/page_cache.h"
#include "table/format/memory_reservation.h"
#include "table/storage/table_file.h"

namespace ashlar {

// Pages [first, end) of a table.
struct PageRange {
  uint32_t first = 0;
  uint32_t end = 0;

  uint32_t count() const { return end - first; }
  bool has(uint32_t page) const { return page >= first && page < end; }
  std::size_t bytes() const { return offset_of(end); }
  // From the first one's beginning.
  std::size_t offset_of(uint32_t page) const { return std::size_t{page - first} * kPageBytes; }
};

// Threads: one at a time.
class PageReader {
 public:
  virtual ~PageReader() = default;
  // A checked page of the image, valid until the next call.
  virtual Result<const char*> page(uint32_t number) = 0;
  // How many data pages, from the next one on, will be asked for, as far as that is known; else 0.
  virtual void expect(uint32_t /*pages*/) {}
  // The whole image, if it is in memory: page n lies at n * kPageBytes. Null otherwise.
  virtual const char* image() const { return nullptr; }
};

// From the whole image in memory, which `owner` keeps there.
class ImagePageReader final : public PageReader {
 public:
  explicit ImagePageReader(const char* image, std::shared_ptr<const void> owner = nullptr)
      : image_(image), owner_(std::move(owner)) {}
  Result<const char*> page(uint32_t number) override {
    return image_ + std::size_t{number} * kPageBytes;
  }
  const char* image() const override { return image_; }

 private:
  const char* image_;
  std::shared_ptr<const void> owner_;
};

// Finds the page in the cache, or reads it there: on probation, or with its group if the table is
// compressed and read in order. kCorruption, or errors of File::read.
Result<PagePin> pin_page(const TableFile& file, PageCache& cache, uint32_t number);

// Through the page cache. Of data pages that are asked for one behind the other, in either
// direction, more and more are read at once. These are put into the cache, on probation, only when
// their turn comes, and checked only then unless they had to be decompressed. Of a compressed table
// all that comes with a range's first page stays, for the range that begins where this one ends.
class CachedPageReader final : public PageReader {
 public:
  CachedPageReader(const TableFile& file, PageCache& cache)
      : file_(file), cache_(cache), room_memory_(MemoryUse::kCompaction, cache.budget()) {}
  Result<const char*> page(uint32_t number) override;
  void expect(uint32_t pages) override { expected_ = pages; }
  // The pin of the last page read.
  PagePin take_pin() { return std::move(pin_); }

 private:
  static constexpr uint32_t kMostAtOnce = 32;

  // Of a data page that is not in the cache.
  Result<PagePin> read_data_page(uint32_t number);
  bool is_beside_last(uint32_t number) const {
    return last_data_ != 0 && (number == last_data_ + 1 || number + 1 == last_data_);
  }
  // What is worth reading along with it.
  PageRange choose_pages(uint32_t number);
  void make_room(PageRange pages);
  Status read_into_room(PageRange pages);
  // Of a page in ahead_.
  Result<PagePin> take_from_room(uint32_t number);

  const TableFile& file_;
  PageCache& cache_;
  PagePin pin_;
  uint32_t number_ = 0;     // of the page that pin_ holds
  uint32_t last_data_ = 0;  // the last data page that was asked for
  uint32_t at_once_ = 1;    // data pages that were read last
  uint32_t expected_ = 0;
  std::unique_ptr<char[]> room_;  // for several: room_memory_.bytes()
  MemoryReservation room_memory_;
  PageRange ahead_;  // what room_ has
};

// Past the page cache: data pages only, many in one piece, for whoever reads them in order.
class StreamPageReader final : public PageReader {
 public:
  // Takes about `buffer_bytes`, at least a compressed group, of `budget` from the first page on.
  StreamPageReader(const TableFile& file, std::size_t buffer_bytes, MemoryBudget* budget);
  Result<const char*> page(uint32_t number) override;

 private:
  const TableFile& file_;
  MemoryBudget* const budget_;
  const uint32_t window_pages_;
  HugeBuffer window_;
  uint32_t first_ = 0;  // pages [first_, first_ + count_) are in the window
  uint32_t count_ = 0;
};

}  // namespace ashlar
