#include "base/huge_buffer.h"

#include <sys/mman.h>
#include <time.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>

#include "base/check.h"
#include "base/huge_page_supply.h"
#include "base/system_pages.h"
#include "base/try.h"

namespace ashlar {
namespace {

// Sizes are multiples of this on every system. A mapping extends to the end of its last system
// page.
constexpr std::size_t kSizeUnit = 4096;
constexpr std::size_t kHugePage = std::size_t{2} << 20;
constexpr int kPopulateWrite = 23;  // MADV_POPULATE_WRITE, which musl's headers lack
// Of a buffer that is cut, what may stay behind its end for the sake of a huge page.
constexpr std::size_t kLeastShareCut = 16;
// Nobody else in the process can map memory while the system is asked for pages, and behind one who
// waits for that, nobody gets a page at all.
constexpr std::size_t kPopulatedAtOnce = std::size_t{256} << 10;

std::size_t round_up(std::size_t bytes, std::size_t unit) {
  return (bytes + unit - 1) / unit * unit;
}

std::size_t whole_pages(std::size_t bytes) {
  return round_up(bytes == 0 ? 1 : bytes, kSizeUnit);
}

Status no_memory(std::size_t bytes) {
  return Status::out_of_memory("can't map " + std::to_string(bytes) +
                               " bytes: " + std::strerror(errno));
}

// Address space of whole pages, aligned to huge pages if there is one in it.
Result<char*> map_pages(std::size_t bytes) {
  const std::size_t size = whole_system_pages(bytes);
  const bool huge = size >= kHugePage;
  const std::size_t spare = huge ? kHugePage : 0;
  void* mapped = mmap(nullptr, size + spare, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (mapped == MAP_FAILED) return no_memory(size);
  char* data = static_cast<char*>(mapped);
  if (huge) {
    const auto address = reinterpret_cast<uintptr_t>(data);
    const std::size_t before = round_up(address, kHugePage) - address;
    unmap_pages(data, before);
    unmap_pages(data + before + size, spare - before);
    data += before;
  }
  return data;
}

// Where huge pages are always on, small ones have to be asked for.
void advise_pages(char* data, std::size_t size, PageSize pages) {
  if (size < kHugePage) return;
  // Fails on a kernel without transparent huge pages, where all pages are small anyway.
  static_cast<void>(
      madvise(data, size, pages == PageSize::kHuge ? MADV_HUGEPAGE : MADV_NOHUGEPAGE));
}

// Takes the page as a write does, and changes nothing, whatever others write there meanwhile. A
// huge one may take milliseconds, and a fault keeps only its own mapping from changing (Linux 6.4).
[[gnu::no_sanitize_thread]] void touch_page(char* at) {
  __atomic_fetch_or(static_cast<volatile char*>(at), 0, __ATOMIC_RELAXED);
}

// Of this thread: what others do meanwhile on its processor says nothing about memory.
HugePageSupply::Clock::duration processor_time() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// How long a huge page's worth of small ones takes, their first use included; zero if the system
// has no memory.
HugePageSupply::Clock::duration time_small_pages() {
  const auto start = processor_time();
  const Result<char*> mapped = map_pages(kHugePage);
  if (!mapped.ok()) return {};
  char* const data = *mapped;
  advise_pages(data, kHugePage, PageSize::kSmall);
  // If this fails (Linux before 5.14), the loop faults the pages in.
  static_cast<void>(madvise(data, kHugePage, kPopulateWrite));
  const std::size_t page = system_page_bytes();
  for (std::size_t at = 0; at < kHugePage; at += page) {
    static_cast<volatile char*>(data)[at] = 1;
  }
  const auto took = processor_time() - start;
  unmap_pages(data, kHugePage);
  return took;
}

// Or a small one, where the system has no other; false if it knows of none at all.
bool take_huge_page(char* at) {
  if (madvise(at, kHugePage, MADV_HUGEPAGE) != 0) return false;
  touch_page(at);
  return true;
}

// The same if `supply` thinks it worth trying, which is told how long it took.
bool try_huge_page(char* at, HugePageSupply* supply) {
  if (!supply->worth_trying(HugePageSupply::Clock::now())) return false;
  const auto start = processor_time();
  if (!take_huge_page(at)) return false;
  const auto took = processor_time() - start;
  if (supply->is_slow(took) && !supply->compared()) supply->compare_with(time_small_pages());
  supply->note(took, HugePageSupply::Clock::now());
  return true;
}

// Tries one where nobody else looks, and frees it. False unless it was a huge one.
bool fetch_huge_page(HugePageSupply* supply) {
  if (!supply->worth_trying(HugePageSupply::Clock::now())) return false;
  const Result<char*> mapped = map_pages(kHugePage);
  if (!mapped.ok()) return false;
  unsigned char end = 0;
  const std::size_t page = system_page_bytes();
  const bool is_known =
      try_huge_page(*mapped, supply) && mincore(*mapped + kHugePage - page, page, &end) == 0;
  unmap_pages(*mapped, kHugePage);
  return is_known && (end & 1) != 0;
}

}  // namespace

Result<HugeBuffer> HugeBuffer::allocate(std::size_t bytes, MemoryUse use, MemoryBudget* budget,
                                        PageSize pages) {
  if (bytes > SIZE_MAX / 2) {
    return Status::out_of_memory("no system has " + std::to_string(bytes) + " bytes");
  }
  const std::size_t size = whole_pages(bytes);
  ASHLAR_TRY_ASSIGN(char* const data, map_pages(size));
  advise_pages(data, size, pages);
  return HugeBuffer(data, size, use, budget, pages);
}

Result<HugeBuffer> HugeBuffer::allocate_used(std::size_t bytes, MemoryUse use, MemoryBudget* budget,
                                             PageSize pages) {
  if (budget != nullptr && budget->shared_memory() != nullptr)
    return allocate_image(bytes, budget, pages);
  const std::size_t size = whole_pages(bytes);
  const auto used = budget == nullptr ? SpareMemory::Piece() : budget->spare_memory().take(size);
  if (used.data == nullptr) return allocate(bytes, use, budget, pages);
  return HugeBuffer(used.data, size, use, budget,
                    used.is_of_huge_pages ? PageSize::kHuge : PageSize::kSmall);
}

Result<HugeBuffer> HugeBuffer::allocate_shared(std::size_t bytes, MemoryUse use,
                                               MemoryBudget* budget) {
  SharedMemory& memory = *budget->shared_memory();
  const std::size_t size = whole_pages(bytes);
  ASHLAR_TRY_ASSIGN(const uint64_t offset, memory.allocate(size));
  Result<HugeBuffer> buffer = map(memory.descriptor(), {offset, size}, true);
  if (!buffer.ok()) {
    memory.shrink(offset, 0);
    return buffer;
  }
  buffer->use_ = use;
  buffer->budget_ = budget;
  buffer->shared_offset_ = offset;
  budget->reserve(use, size);
  return buffer;
}

Result<HugeBuffer> HugeBuffer::allocate_image(std::size_t bytes, MemoryBudget* budget,
                                              PageSize pages) {
  if (budget != nullptr && budget->shared_memory() != nullptr) {
    if (auto shared = allocate_shared(bytes, MemoryUse::kTable, budget); shared.ok()) return shared;
  }
  return allocate(bytes, MemoryUse::kTable, budget, pages);
}

Result<HugeBuffer> HugeBuffer::map(int descriptor, SharedRange range, bool is_writable) {
  ASHLAR_TRY_ASSIGN(char* const data, map_pages(range.bytes));
  HugeBuffer buffer(data, range.bytes, MemoryUse::kTable, nullptr, PageSize::kSmall);
  if (mmap(data, range.bytes, PROT_READ | (is_writable ? PROT_WRITE : 0), MAP_SHARED | MAP_FIXED,
           descriptor, static_cast<off_t>(range.offset)) == MAP_FAILED)
    return no_memory(range.bytes);
  madvise(data, range.bytes, MADV_DONTFORK);  // a child would keep the whole file alive
  return buffer;
}

HugeBuffer::HugeBuffer(char* data, std::size_t size, MemoryUse use, MemoryBudget* budget,
                       PageSize pages)
    : data_(data), size_(size), use_(use), budget_(budget), pages_(pages) {
  if (budget != nullptr) budget->reserve(use, size);
}

char* HugeBuffer::release() {
  ASHLAR_CHECK(budget_ == nullptr);
  size_ = 0;
  return std::exchange(data_, nullptr);
}

HugeBuffer HugeBuffer::take_over(char* data, std::size_t bytes) {
  HugeBuffer buffer;
  buffer.data_ = data;
  buffer.size_ = whole_pages(bytes);
  return buffer;
}

Status HugeBuffer::grow(std::size_t bytes) {
  if (bytes > SIZE_MAX / 2) {
    return Status::out_of_memory("no system has " + std::to_string(bytes) + " bytes");
  }
  const std::size_t size = whole_pages(bytes);
  if (size <= size_) return {};
  // Pages of different sizes are several mappings to the system, which moves one at a time.
  if (huge_bytes_ > 0 || is_shared()) return grow_by_copying(size);
  ASHLAR_TRY_ASSIGN(char* const data, map_pages(size));
  if (mremap(data_, size_, size, MREMAP_MAYMOVE | MREMAP_FIXED, data) == MAP_FAILED) {
    const Status failed = no_memory(size);
    unmap_pages(data, size);
    return failed;
  }
  advise_pages(data, size, pages_);
  if (budget_ != nullptr) budget_->reserve(use_, size - size_);
  data_ = data;
  size_ = size;
  return {};
}

Status HugeBuffer::grow_by_copying(std::size_t bytes) {
  ASHLAR_TRY_ASSIGN(HugeBuffer larger, is_shared() ? allocate_image(bytes, budget_, pages_)
                                                   : allocate(bytes, use_, budget_, pages_));
  larger.take_pages(0, size_);
  std::memcpy(larger.data_, data_, size_);
  swap(larger);
  return {};
}

HugeBuffer::~HugeBuffer() {
  if (data_ == nullptr) return;
  if (budget_ != nullptr) {
    budget_->release(use_, size_);
    if (!is_shared() && budget_->spare_memory().keep({data_, pages() == PageSize::kHuge}, size_))
      return;
  }
  unmap_pages(data_, size_);
  if (budget_ != nullptr && is_shared()) budget_->shared_memory()->shrink(shared_offset_, 0);
}

void HugeBuffer::take_pages(std::size_t offset, std::size_t bytes) {
  const std::size_t from = offset - offset % system_page_bytes();
  const std::size_t to = std::min(size_, whole_system_pages(offset + bytes));
  if (is_quick() && from % kHugePage == 0) {
    HugePageSupply& supply = HugePageSupply::of_system(pages_ == PageSize::kQuickInOrder);
    for (std::size_t at = from; at + kHugePage <= to && try_huge_page(data_ + at, &supply);
         at += kHugePage) {
      huge_bytes_ += kHugePage;
    }
  }
  populate(from, to);
}

void HugeBuffer::take_huge_piece(std::size_t offset) {
  if (offset + kHugePage <= size_) take_huge_page(data_ + offset);
  huge_bytes_ += kHugePage;
  populate(offset, std::min(size_, offset + kHugePage));
}

// A page that was freed a moment ago is the next one that the system gives to the same processor.
std::size_t HugeBuffer::take_piece_ahead(const std::function<std::size_t()>& place, bool in_order) {
  HugePageSupply& supply = HugePageSupply::of_system(in_order || pages_ == PageSize::kQuickInOrder);
  const bool is_at_hand = is_quick() && place() + kHugePage <= size_ && fetch_huge_page(&supply);
  const std::size_t offset = place();
  ASHLAR_CHECK(offset % kHugePage == 0);
  if (is_at_hand) {
    take_huge_piece(offset);
  } else {
    populate(offset, std::min(size_, offset + kHugePage));
  }
  return offset;
}

void HugeBuffer::populate(std::size_t from, std::size_t to) {
  while (from < to) {
    if (pages_ == PageSize::kHuge) touch_page(data_ + from);
    const std::size_t step = std::min(kPopulatedAtOnce - from % kPopulatedAtOnce, to - from);
    if (madvise(data_ + from, step, kPopulateWrite) != 0) return;
    from += step;
  }
}

void HugeBuffer::shrink(std::size_t bytes) {
  std::size_t keep = whole_pages(bytes);
  // The system makes small pages of a huge one that is cut.
  const std::size_t whole = round_up(keep, kHugePage);
  if (whole - keep <= keep / kLeastShareCut && whole <= size_) keep = whole;
  if (data_ == nullptr || keep >= size_) return;
  const std::size_t mapped = whole_system_pages(keep);
  unmap_pages(data_ + mapped, whole_system_pages(size_) - mapped);
  std::memset(data_ + keep, 0, mapped - keep);  // grow() adds zeros
  if (budget_ != nullptr) budget_->release(use_, size_ - keep);
  if (budget_ != nullptr && is_shared()) budget_->shared_memory()->shrink(shared_offset_, keep);
  size_ = keep;
  huge_bytes_ = std::min(huge_bytes_, keep);
}

}  // namespace ashlar
