#include "table/cache/page_cache.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "table/format/memory_reservation.h"

namespace ashlar {

// One place for a page. Everything but `pins` is guarded by the shard's mutex; `data` also belongs
// to whoever holds the only pin of an unpublished frame.
struct PageFrame {
  uint64_t file_number = 0;
  uint32_t page = 0;
  uint16_t shard = 0;
  bool found = false;    // in the shard's index
  bool dropped = false;  // its extent goes: not to be published any more
  uint8_t chances = 0;   // how often the clock's hand will yet pass it by
  // Rises under the shard's mutex only, so that a frame seen unpinned under it stays so.
  // Sequentially consistent because of PagePin::reset().
  std::atomic<uint32_t> pins{0};
  PageFrame* next = nullptr;  // in the index's chain, or among those that are unused
  char* data = nullptr;
};

namespace {

// Pages of a maplet, each of which hundreds of keys need, come back often, but not on each round.
constexpr uint8_t kMostChances = 3;
constexpr std::size_t kProbationFrames = 4;  // of a shard
constexpr std::size_t kMaximumExtentFrames = (std::size_t{2} << 20) / kPageBytes;
// A frame's bookkeeping: itself, a place in the clock, about one in the index, and a mark.
constexpr std::size_t kFrameOverheadBytes =
    sizeof(PageFrame) + 2 * sizeof(PageFrame*) + sizeof(uint16_t);
constexpr std::size_t kFrameBytes = kPageBytes + kFrameOverheadBytes;

uint64_t mix(uint64_t file_number, uint32_t page) {
  uint64_t x = (file_number << 24) + page;
  x *= 0x9e3779b97f4a7c15u;
  return x ^ (x >> 32);
}

}  // namespace

struct PageCache::Extent {
  explicit Extent(MemoryBudget* budget) : bookkeeping(MemoryUse::kPageCache, budget) {}

  HugeBuffer memory;
  MemoryReservation bookkeeping;
  std::unique_ptr<PageFrame[]> frames;
  std::size_t frame_count = 0;

  bool pinned() const {
    return std::any_of(frames.get(), frames.get() + frame_count,
                       [](const PageFrame& frame) { return frame.pins.load() > 0; });
  }
};

struct alignas(64) PageCache::Shard {
  mutable SpinMutex mutex;
  std::vector<PageFrame*> clock;
  std::size_t hand = 0;
  std::vector<PageFrame*> index;  // chains; a power of two of them
  std::vector<uint16_t> missed;   // some bits of pages' hashes, at places that others name
  PageFrame* unused = nullptr;    // the first of those without a page or a pin, as far as known
  std::array<PageFrame*, kProbationFrames> on_probation{};  // or null; none of them is unused
  std::size_t probations = 0;
  std::size_t found_count = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;

  PageFrame** chain(uint64_t file_number, uint32_t page) {
    // The low bits chose the shard.
    return &index[(mix(file_number, page) >> 3) & (index.size() - 1)];
  }
  PageFrame* find(uint64_t file_number, uint32_t page) {
    if (index.empty()) return nullptr;
    PageFrame* frame = *chain(file_number, page);
    while (frame != nullptr && (frame->page != page || frame->file_number != file_number)) {
      frame = frame->next;
    }
    return frame;
  }
  void link(PageFrame* frame) {
    PageFrame** head = chain(frame->file_number, frame->page);
    frame->next = *head;
    *head = frame;
    frame->found = true;
    ++found_count;
  }
  void unlink(PageFrame* frame) {
    PageFrame** at = chain(frame->file_number, frame->page);
    while (*at != frame) at = &(*at)->next;
    *at = frame->next;
    frame->next = nullptr;
    frame->found = false;
    frame->chances = 0;
    --found_count;
  }
  // Makes as many chains and marks as there are `frames`, or up to twice as many.
  void rehash(std::size_t frames) {
    const std::size_t chains = frames == 0 ? 0 : std::bit_ceil(frames);
    missed.resize(chains);
    missed.shrink_to_fit();
    index.assign(chains, nullptr);
    index.shrink_to_fit();
    found_count = 0;
    for (PageFrame* frame : clock) {
      if (frame->found) link(frame);
    }
  }
  // Of the clock's last `count` frames, those without a page or a pin: to be taken in its order.
  void add_unused(std::size_t count) {
    for (std::size_t i = 1; i <= count; ++i) {
      PageFrame* const frame = clock[clock.size() - i];
      if (!frame->found && frame->pins.load() == 0) frame->next = std::exchange(unused, frame);
    }
  }
  // For when frames go, or are looked for anew.
  void forget_unused() {
    unused = nullptr;
    on_probation = {};
  }
  void find_unused() {
    forget_unused();
    add_unused(clock.size());
  }
  // Whether the page was missed not long ago, as it has been now. Another's mark gives way one time
  // in two: else two pages that take turns at one place would keep each other out for ever.
  bool note_missed(uint64_t hash) {
    const auto mark = static_cast<uint16_t>(hash >> 48 | 1);
    uint16_t& place = missed[(hash >> 3) & (missed.size() - 1)];
    const bool was_missed = place == mark;
    if (was_missed) {
      place = 0;
    } else if (place == 0 || mix(hash + probations, 0) >> 63 != 0) {
      place = mark;
    }
    return was_missed;
  }
  // As evict(), for a page with this hash.
  PageFrame* take_frame(uint64_t hash, Stay stay) {
    if (unused != nullptr) return std::exchange(unused, unused->next);
    if (stay == Stay::kAsAnyOther || clock.empty() || note_missed(hash)) return evict();
    PageFrame*& oldest = on_probation[probations++ % kProbationFrames];
    if (oldest == nullptr || oldest->chances > 0 || oldest->pins.load() > 0)
      return oldest = evict();
    if (oldest->found) unlink(oldest);
    return oldest;
  }
  // An unpinned frame, its page forgotten; null if all are pinned. A round of the clock for each
  // chance takes them all away.
  PageFrame* evict() {
    for (std::size_t step = 0; step < (kMostChances + 1) * clock.size(); ++step) {
      if (hand >= clock.size()) hand = 0;
      PageFrame* frame = clock[hand++];
      if (frame->pins.load() > 0) continue;
      if (frame->chances > 0) {
        --frame->chances;
        continue;
      }
      if (frame->found) unlink(frame);
      std::ranges::replace(on_probation, frame, nullptr);
      return frame;
    }
    return nullptr;
  }
};

void PagePin::reset() {
  if (data_ == nullptr) return;
  if (frame_ == nullptr) {
    delete[] data_;
    if (cache_->budget_ != nullptr) cache_->budget_->release(MemoryUse::kPageCache, kPageBytes);
  } else {
    // Either this load sees that an extent was dropped, or the one who dropped it sees this pin
    // gone: the four accesses are sequentially consistent.
    frame_->pins.fetch_sub(1);
    if (cache_->dropped_count_.load() > 0) cache_->collect_dropped();
  }
  data_ = nullptr;
  frame_ = nullptr;
  cache_ = nullptr;
}

PageCache::PageCache(MemoryBudget* budget, std::size_t capacity_bytes)
    : budget_(budget), shards_(std::make_unique<std::array<Shard, kShards>>()) {
  set_capacity(capacity_bytes);
}

PageCache::~PageCache() {
  for (const auto& extent : extents_) ASHLAR_CHECK(!extent->pinned());
  collect_dropped();
  ASHLAR_CHECK(dropped_.empty());
}

uint32_t PageCache::most_at_once() const {
  constexpr std::size_t kReaders = 64;
  const std::size_t frames = wanted_frames_.load(std::memory_order_relaxed);
  return static_cast<uint32_t>(std::clamp<std::size_t>(frames / kReaders, 1, UINT32_MAX));
}

std::size_t PageCache::frames_for(std::size_t bytes) {
  return bytes / kFrameBytes / kShards * kShards;
}

PageCache::Shard& PageCache::shard_of(uint64_t file_number, uint32_t page) {
  return (*shards_)[mix(file_number, page) % kShards];
}

PagePin PageCache::pin_frame(PageFrame* frame) {
  frame->pins.fetch_add(1);
  PagePin pin;
  pin.data_ = frame->data;
  pin.frame_ = frame;
  pin.cache_ = this;
  return pin;
}

PagePin PageCache::find(uint64_t file_number, uint32_t page) {
  Shard& shard = shard_of(file_number, page);
  const std::lock_guard lock(shard.mutex);
  PageFrame* frame = shard.find(file_number, page);
  if (frame == nullptr) {
    ++shard.misses;
    return {};
  }
  ++shard.hits;
  if (frame->chances < kMostChances) ++frame->chances;
  return pin_frame(frame);
}

PagePin PageCache::reserve(uint64_t file_number, uint32_t page, Stay stay) {
  Shard& shard = shard_of(file_number, page);
  if (frame_count_.load(std::memory_order_relaxed) <
      wanted_frames_.load(std::memory_order_relaxed)) {
    std::unique_lock lock(shard.mutex);
    const bool full = shard.unused == nullptr;
    lock.unlock();
    if (full) grow();
  }
  {
    const std::lock_guard lock(shard.mutex);
    if (PageFrame* frame = shard.take_frame(mix(file_number, page), stay); frame != nullptr) {
      frame->file_number = file_number;
      frame->page = page;
      return pin_frame(frame);
    }
  }
  PagePin pin;
  pin.data_ = new char[kPageBytes];
  pin.cache_ = this;
  if (budget_ != nullptr) budget_->reserve(MemoryUse::kPageCache, kPageBytes);
  return pin;
}

void PageCache::publish(PagePin* pin, bool leads) {
  PageFrame* frame = pin->frame_;
  if (frame == nullptr) return;
  PagePin faster;
  {
    Shard& shard = (*shards_)[frame->shard];
    const std::lock_guard lock(shard.mutex);
    if (PageFrame* other = shard.find(frame->file_number, frame->page); other != nullptr) {
      faster = pin_frame(other);
    } else if (!frame->dropped) {
      shard.link(frame);
      if (leads) frame->chances = kMostChances;
    }
  }
  if (faster) *pin = std::move(faster);
}

void PageCache::erase_file(uint64_t file_number) {
  for (Shard& shard : *shards_) {
    const std::lock_guard lock(shard.mutex);
    for (PageFrame* frame : shard.clock) {
      if (frame->found && frame->file_number == file_number) shard.unlink(frame);
    }
    shard.find_unused();
  }
}

void PageCache::set_capacity(std::size_t bytes) {
  const std::lock_guard lock(resize_mutex_);
  const std::size_t wanted = frames_for(bytes);
  wanted_frames_.store(wanted);
  if (frame_count_.load() <= wanted) return;
  while (frame_count_.load() > wanted) drop_last_extent();
  for (Shard& shard : *shards_) {
    const std::lock_guard shard_lock(shard.mutex);
    shard.rehash(shard.clock.size());
    shard.clock.shrink_to_fit();
    shard.find_unused();
  }
  collect_dropped_locked();
}

void PageCache::grow() {
  const std::unique_lock lock(resize_mutex_, std::try_to_lock);
  if (!lock.owns_lock()) return;
  const std::size_t have = frame_count_.load();
  const std::size_t wanted = wanted_frames_.load();
  if (have >= wanted) return;
  (void)add_extent(std::min(wanted - have, kMaximumExtentFrames));
}

bool PageCache::add_extent(std::size_t frame_count) {
  auto extent = std::make_unique<Extent>(budget_);
  Result<HugeBuffer> memory =
      HugeBuffer::allocate(frame_count * kPageBytes, MemoryUse::kPageCache, budget_);
  if (!memory.ok()) return false;
  extent->memory = std::move(memory).value();
  extent->bookkeeping.set(frame_count * kFrameOverheadBytes);
  extent->frames = std::make_unique<PageFrame[]>(frame_count);
  extent->frame_count = frame_count;
  for (std::size_t i = 0; i < frame_count; ++i) {
    extent->frames[i].shard = static_cast<uint16_t>(i % kShards);
    extent->frames[i].data = extent->memory.data() + i * kPageBytes;
  }
  // All that may fail for lack of memory comes before the first frame that others see.
  extents_.reserve(extents_.size() + 1);
  dropped_.reserve(dropped_.size() + extents_.size() + 1);
  for (Shard& shard : *shards_) {
    const std::lock_guard lock(shard.mutex);
    const std::size_t frames = shard.clock.size() + (frame_count + kShards - 1) / kShards;
    // Both grow by doubling, so that many small steps cost no more than one.
    if (shard.clock.capacity() < frames) shard.clock.reserve(std::bit_ceil(frames));
    if (shard.index.size() < frames) shard.rehash(frames);
  }
  for (std::size_t number = 0; number < kShards; ++number) {
    Shard& shard = (*shards_)[number];
    const std::lock_guard lock(shard.mutex);
    for (std::size_t i = number; i < frame_count; i += kShards) {
      shard.clock.push_back(&extent->frames[i]);
    }
    shard.add_unused(frame_count / kShards);
  }
  extents_.push_back(std::move(extent));
  frame_count_.fetch_add(frame_count);
  return true;
}

void PageCache::drop_last_extent() {
  std::unique_ptr<Extent> extent = std::move(extents_.back());
  extents_.pop_back();
  frame_count_.fetch_sub(extent->frame_count);
  for (Shard& shard : *shards_) {
    const std::lock_guard lock(shard.mutex);
    shard.forget_unused();
    // Extents are added and dropped at the end, so this one's frames are the last in each clock.
    shard.clock.resize(shard.clock.size() - extent->frame_count / kShards);
    for (std::size_t i = static_cast<std::size_t>(&shard - shards_->data());
         i < extent->frame_count; i += kShards) {
      if (extent->frames[i].found) shard.unlink(&extent->frames[i]);
      extent->frames[i].dropped = true;
    }
  }
  dropped_.push_back(std::move(extent));
  dropped_count_.store(dropped_.size());
}

void PageCache::collect_dropped() {
  const std::lock_guard lock(resize_mutex_);
  collect_dropped_locked();
}

void PageCache::collect_dropped_locked() {
  std::erase_if(dropped_, [](const auto& extent) { return !extent->pinned(); });
  dropped_count_.store(dropped_.size());
}

PageCache::Statistics PageCache::statistics() const {
  Statistics statistics;
  {
    const std::lock_guard lock(resize_mutex_);
    for (const auto& extent : extents_) statistics.capacity += extent->frame_count * kFrameBytes;
    for (const auto& extent : dropped_) statistics.capacity += extent->frame_count * kFrameBytes;
  }
  for (const Shard& shard : *shards_) {
    const std::lock_guard lock(shard.mutex);
    statistics.hits += shard.hits;
    statistics.misses += shard.misses;
    statistics.bytes += shard.found_count * kPageBytes;
  }
  return statistics;
}

}  // namespace ashlar
