// Memory taken from the operating system in one piece, in huge pages where it has them.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "ashlar/result.h"
#include "base/memory_budget.h"

namespace ashlar {

// What pages a buffer of 2 MiB or more is made of, where the system has transparent huge pages.
enum class PageSize {
  kHuge,   // from the first touch on: for what is looked into at random
  kSmall,  // the first at hand
  kQuick,  // for what is filled in a hurry: take_pages() takes huge ones as long as the system has
           // them at hand (base/huge_page_supply.h), and small ones are all others
  kQuickInOrder,  // the same for what is gone through in order, which huge ones are worth less to
};

inline PageSize for_use_in_order(PageSize pages) {
  return pages == PageSize::kQuick ? PageSize::kQuickInOrder : pages;
}

// Memory, zeroed unless allocate_used() says otherwise, that is given back, to system and budget,
// when the object ends. Buffers of 2 MiB and more are aligned to 2 MiB and may be of huge pages
// (madvise(2), MADV_HUGEPAGE): a random access then costs about half (transparent huge pages must
// be `madvise` or `always`; without them everything works, only slower). Pages are taken as they
// are first touched, which takes longest where a virtual machine gives free memory back to its
// host, as that is done in huge pieces.
class HugeBuffer {
 public:
  HugeBuffer() = default;
  // Reserves `bytes` of `budget` for `use` whether they are left or not; kOutOfMemory if the system
  // has none. `budget` may be null.
  static Result<HugeBuffer> allocate(std::size_t bytes, MemoryUse use, MemoryBudget* budget,
                                     PageSize pages = PageSize::kHuge);
  // The same for whoever will write all that is read later: memory of a buffer of this size that
  // has ended, whatever it holds, if the budget has some.
  static Result<HugeBuffer> allocate_used(std::size_t bytes, MemoryUse use, MemoryBudget* budget,
                                          PageSize pages = PageSize::kHuge);
  // From the budget's shared_memory(), which must exist, in small pages.
  static Result<HugeBuffer> allocate_shared(std::size_t bytes, MemoryUse use, MemoryBudget* budget);
  // For the image of a file. It is shared if the budget has such memory and that has room.
  static Result<HugeBuffer> allocate_image(std::size_t bytes, MemoryBudget* budget,
                                           PageSize pages = PageSize::kHuge);
  // A part of another's SharedMemory. It is not itself shared, and counts in no budget.
  static Result<HugeBuffer> map(int descriptor, SharedRange range, bool is_writable = false);

  HugeBuffer(HugeBuffer&& other) noexcept { swap(other); }
  HugeBuffer& operator=(HugeBuffer&& other) noexcept {
    swap(other);
    return *this;
  }
  ~HugeBuffer();

  char* data() { return data_; }
  const char* data() const { return data_; }
  std::size_t size() const { return size_; }
  // About how many of them were asked for in huge pages.
  std::size_t huge_bytes() const { return pages_ == PageSize::kHuge ? size_ : huge_bytes_; }
  // kHuge or kSmall: what it is of, or mostly.
  PageSize pages() const { return huge_bytes() > size_ / 2 ? PageSize::kHuge : PageSize::kSmall; }
  explicit operator bool() const { return data_ != nullptr; }
  bool is_shared() const { return shared_offset_ != kPrivate; }
  SharedRange shared_range() const { return {shared_offset_, size_}; }

  // Gives up the memory, which is the caller's from then on, until take_over() makes a buffer of it
  // again. Not of a buffer that a budget knows of.
  char* release();
  static HugeBuffer take_over(char* data, std::size_t bytes);

  // Makes it larger; what it holds moves to another address, in whole pages, or as a copy if they
  // are kQuick. kOutOfMemory changes nothing.
  Status grow(std::size_t bytes);
  // Gives back, whole pages only, what lies behind the first `bytes`; no part of a huge page, if
  // that is little of the whole.
  void shrink(std::size_t bytes);
  // Takes the pages of [offset, offset + bytes) now, so that nobody waits for the system when they
  // are first touched; what they hold stays. Others may read and write them meanwhile; one at a
  // time may call this. Huge pages are taken as a write takes them; small ones not where the system
  // can't (Linux before 5.14) or has no memory. If kQuick, whole pieces of 2 MiB become huge pages
  // where they are at hand, and are not to have been touched before.
  void take_pages(std::size_t offset, std::size_t bytes);
  // The same for 2 MiB in front of a thread that fills the buffer. If he came to a huge page that
  // is being taken, he would wait for another one, which a host can take 25 ms and more to give. So
  // it is fetched elsewhere first, while he gets small ones. `place` says at which multiple of 2
  // MiB the piece is to begin, and is asked again behind that wait; returns its last answer.
  // `in_order`: as if it were kQuickInOrder.
  std::size_t take_piece_ahead(const std::function<std::size_t()>& place, bool in_order);
  // Of kQuick: the 2 MiB from `offset` on, a multiple of that, as a huge page whatever it takes.
  void take_huge_piece(std::size_t offset);

 private:
  static constexpr uint64_t kPrivate = UINT64_MAX;

  HugeBuffer(char* data, std::size_t size, MemoryUse use, MemoryBudget* budget, PageSize pages);
  bool is_quick() const { return pages_ == PageSize::kQuick || pages_ == PageSize::kQuickInOrder; }
  void populate(std::size_t from, std::size_t to);
  Status grow_by_copying(std::size_t bytes);
  void swap(HugeBuffer& other) noexcept {
    std::swap(data_, other.data_);
    std::swap(size_, other.size_);
    std::swap(huge_bytes_, other.huge_bytes_);
    std::swap(use_, other.use_);
    std::swap(budget_, other.budget_);
    std::swap(pages_, other.pages_);
    std::swap(shared_offset_, other.shared_offset_);
  }

  char* data_ = nullptr;
  std::size_t size_ = 0;
  std::size_t huge_bytes_ = 0;  // if kQuick: of huge pages, about
  MemoryUse use_ = MemoryUse::kTable;
  MemoryBudget* budget_ = nullptr;
  PageSize pages_ = PageSize::kHuge;
  uint64_t shared_offset_ = kPrivate;
};

}  // namespace ashlar
