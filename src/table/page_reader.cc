#include "table/page_reader.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/check.h"
#include "base/try.h"

namespace ashlar {
namespace {

// With the groups that they belong to, of a compressed table, as a whole.
PageRange whole_groups(const TableHeader& header, PageRange pages) {
  if (!header.compressed()) return pages;
  return {
      first_page_of_group(group_of_page(pages.first)),
      std::min(first_page_of_group(group_of_page(pages.end - 1) + 1), header.data_page_count + 1)};
}

// Whether the other pages of the group are worth having as well.
bool reads_in_order(const TableFile& file, PageCache& cache, uint32_t page) {
  return file.header().compressed() &&
         cache.recent_groups().note(file.header().file_number, group_of_page(page));
}

PagePin copy_into_cache(const TableFile& file, PageCache& cache, uint32_t page, const char* bytes,
                        PageCache::Stay stay) {
  PagePin pin = cache.reserve(file.header().file_number, page, stay);
  std::memcpy(pin.fill(), bytes, kPageBytes);
  cache.publish(&pin);
  return pin;
}

// Reads data pages into the cache. `room` is for all of them. Gives `wanted`.
Result<PagePin> read_into_cache(const TableFile& file, PageCache& cache, PageRange pages,
                                char* room, uint32_t wanted) {
  ASHLAR_TRY(file.load(pages.first, pages.count(), room));
  PagePin found;
  for (uint32_t page = pages.first; page < pages.end; ++page) {
    PagePin pin = copy_into_cache(file, cache, page, room + pages.offset_of(page),
                                  PageCache::Stay::kAsAnyOther);
    if (page == wanted) found = std::move(pin);
  }
  return found;
}

// The page alone, which is not in the cache.
Result<PagePin> read_page(const TableFile& file, PageCache& cache, uint32_t number) {
  PagePin pin = cache.reserve(file.header().file_number, number, PageCache::Stay::kOnProbation);
  ASHLAR_TRY(file.load(number, 1, pin.fill()));
  cache.publish(&pin, !file.header().is_data_page(number));
  return pin;
}

}  // namespace

Result<PagePin> pin_page(const TableFile& file, PageCache& cache, uint32_t number) {
  PagePin pin = cache.find(file.header().file_number, number);
  if (pin) return pin;
  if (file.header().is_data_page(number) && reads_in_order(file, cache, number)) {
    std::array<char, kCompressedGroupBytes> group;
    const PageRange pages = whole_groups(file.header(), {number, number + 1});
    Result<PagePin> read = read_into_cache(file, cache, pages, group.data(), number);
    // Otherwise what is wrong may be with the neighbours.
    if (read.ok() || read.status().is(StatusCode::kBusy)) return read;
  }
  Result<PagePin> read = read_page(file, cache, number);
  if (read.status().is(StatusCode::kBusy))
    cache.recent_groups().forget(file.header().file_number, group_of_page(number));
  return read;
}

Result<const char*> CachedPageReader::page(uint32_t number) {
  if (pin_ && number == number_) return pin_.data();
  pin_ = cache_.find(file_.header().file_number, number);
  number_ = number;
  const bool is_data = file_.header().is_data_page(number);
  if (!pin_) {
    ASHLAR_TRY_ASSIGN(pin_, is_data ? read_data_page(number) : read_page(file_, cache_, number));
  }
  if (is_data) last_data_ = number;
  return pin_.data();
}

Result<PagePin> CachedPageReader::read_data_page(uint32_t number) {
  if (ahead_.has(number)) return take_from_room(number);
  if (const PageRange pages = choose_pages(number); pages.count() > 1) {
    make_room(pages);
    if (file_.header().compressed() && !is_beside_last(number)) {
      Result<PagePin> read = read_into_cache(file_, cache_, pages, room_.get(), number);
      if (read.ok()) return read;
    } else if (read_into_room(pages).ok()) {
      ahead_ = pages;
      return take_from_room(number);
    }
    at_once_ = 1;  // what is wrong may be with the neighbours
  }
  return read_page(file_, cache_, number);
}

PageRange CachedPageReader::choose_pages(uint32_t number) {
  const bool goes_back = number + 1 == last_data_;
  at_once_ = is_beside_last(number) ? std::max(2 * at_once_, expected_) : expected_;
  at_once_ = std::clamp<uint32_t>(at_once_, 1, std::min(kMostAtOnce, cache_.most_at_once()));
  PageRange pages{number, number + at_once_};
  if (goes_back) pages = {number - std::min(number, at_once_) + 1, number + 1};
  pages.end = std::min(pages.end, file_.header().data_page_count + 1);
  const bool needs_few = expected_ != 0 && !is_beside_last(number) && at_once_ < kPagesPerGroup;
  if (needs_few && !reads_in_order(file_, cache_, number)) return pages;
  return whole_groups(file_.header(), pages);
}

void CachedPageReader::make_room(PageRange pages) {
  ahead_ = {};
  if (pages.bytes() <= room_memory_.bytes()) return;
  room_ = std::make_unique_for_overwrite<char[]>(pages.bytes());
  room_memory_.set(pages.bytes());
}

Status CachedPageReader::read_into_room(PageRange pages) {
  if (file_.header().compressed()) return file_.load(pages.first, pages.count(), room_.get());
  return file_.file().read(file_.file_offset(pages.first), room_.get(), pages.bytes());
}

Result<PagePin> CachedPageReader::take_from_room(uint32_t number) {
  const char* const bytes = room_.get() + ahead_.offset_of(number);
  if (!file_.header().compressed()) ASHLAR_TRY(file_.check_page(number, bytes));
  return copy_into_cache(file_, cache_, number, bytes, PageCache::Stay::kOnProbation);
}

StreamPageReader::StreamPageReader(const TableFile& file, std::size_t buffer_bytes,
                                   MemoryBudget* budget)
    : file_(file),
      budget_(budget),
      window_pages_(std::max(
          kPagesPerGroup,
          static_cast<uint32_t>(buffer_bytes / kPageBytes / kPagesPerGroup * kPagesPerGroup))) {}

Result<const char*> StreamPageReader::page(uint32_t number) {
  ASHLAR_CHECK(file_.header().is_data_page(number));
  if (number < first_ || number - first_ >= count_) {
    if (!window_) {
      ASHLAR_TRY_ASSIGN(window_, HugeBuffer::allocate(window_pages_ * kPageBytes,
                                                      MemoryUse::kCompaction, budget_));
    }
    count_ = 0;
    // From a group's border, as compressed tables are read.
    first_ = first_page_of_group(group_of_page(number));
    const uint32_t count = std::min(window_pages_, file_.header().data_page_count - first_ + 1);
    ASHLAR_TRY(file_.load(first_, count, window_.data()));
    count_ = count;
  }
  return window_.data() + std::size_t{number - first_} * kPageBytes;
}

}  // namespace ashlar
