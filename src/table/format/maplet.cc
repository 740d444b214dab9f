#include "table/format/maplet.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/prefetch.h"

namespace ashlar {
namespace {

// Three quarters full: one key in fifteen or so spills into the next bucket.
constexpr uint64_t kKeysPerBucket = 9;
// Of bucket_matches(), which finds zeros behind them, too.
constexpr unsigned kAllSlots = (1u << kSlotsPerBucket) - 1;
// How far ahead of use a bucket is fetched; building is a walk over random cache lines.
constexpr std::size_t kPrefetchDistance = 16;
// Items that are kept in small pieces before whole huge pages are worth it.
constexpr std::size_t kLeastItems = 8 << 10;
constexpr std::size_t kItemsBeforeHugePages = 5 * kLeastItems;
constexpr std::size_t kHugePageBytes = std::size_t{2} << 20;

}  // namespace

MapletBuilder::MapletBuilder(MemoryBudget* budget)
    : budget_(budget), memory_(MemoryUse::kCompaction, budget) {}

void MapletBuilder::make_room() {
  const std::size_t room = count_ < kItemsBeforeHugePages ? std::max(kLeastItems, 4 * count_)
                                                          : kHugePageBytes / sizeof(Item);
  items_.emplace_back().reserve(room);
  memory_.set(memory_.bytes() + room * sizeof(Item));
}

inline void MapletBuilder::place(char* pages, uint32_t bucket_count, const Item& item, char* home) {
  const uint64_t hash = item.hash();
  char* bucket = home;
  unsigned free = bucket_matches(bucket, 0) & kAllSlots;
  for (uint32_t number = maplet_home(hash, bucket_count); free == 0;) {
    store(bucket + 60, load<uint32_t>(bucket + 60) | 1u | 1u << (8 + maplet_kind(hash)));
    number = next_bucket(number, bucket_count);
    bucket = pages + bucket_offset(number);
    free = bucket_matches(bucket, 0) & kAllSlots;
  }
  const auto slot = static_cast<unsigned>(__builtin_ctz(free));
  store(bucket + 2 * slot, maplet_fingerprint(hash));
  char* position = bucket + 24 + 3 * slot;
  store(position, static_cast<uint16_t>(item.position));
  position[2] = static_cast<char>(item.position >> 16);
}

uint32_t MapletBuilder::bucket_count() const {
  return static_cast<uint32_t>((count_ + kKeysPerBucket - 1) / kKeysPerBucket);
}

Result<HugeBuffer> MapletBuilder::build() const {
  if (items_.empty()) return HugeBuffer();
  const uint32_t buckets = bucket_count();
  const std::size_t bytes = std::size_t{pages_for(buckets, kBucketsPerPage)} * kPageBytes;
  Result<HugeBuffer> pages =
      HugeBuffer::allocate(bytes, MemoryUse::kCompaction, budget_, PageSize::kQuick);
  if (!pages.ok()) return pages;
  pages->take_pages(0, bytes);
  char* const first = pages->data();
  std::array<char*, kPrefetchDistance> homes{};  // on their way
  for (const std::span<const Item> items : items_) {
    for (std::size_t i = 0; i < items.size() + homes.size(); ++i) {
      char*& home = homes[i % homes.size()];
      if (i >= homes.size()) place(first, buckets, items[i - homes.size()], home);
      if (i >= items.size()) continue;
      home = first + bucket_offset(maplet_home(items[i].hash(), buckets));
      prefetch_line_to_write(home);
    }
  }
  return pages;
}

}  // namespace ashlar
