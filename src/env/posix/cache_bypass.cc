#include "env/posix/cache_bypass.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <string>

#include "base/limits.h"
#include "env/posix/posix_open.h"
#include "env/posix/read_around.h"
#include "env/posix/system_memory.h"

namespace ashlar {
namespace {

constexpr std::size_t kLargestPiece = std::size_t{128} << 10;
// Of what its reader keeps: less is not worth a descriptor. It comes in pieces, behind which the
// reads of others don't wait long.
constexpr std::size_t kLeastKeptBytes = std::size_t{4} << 20;
constexpr std::size_t kKeptPiece = std::size_t{2} << 20;
// A thread looks at the clock behind so many reads, and at the memory behind so long a time.
constexpr unsigned kReadsPerLook = 256;
constexpr std::chrono::milliseconds kTimePerLook{200};
// To ask whether a piece is cached takes half as long as to read it from there. Behind so many in a
// row that were, a thread asks about one of so many.
constexpr unsigned kCachedBeforeTrusting = 32;
constexpr unsigned kReadsPerQuestion = 16;

constinit CacheAdmission process_admission;
constinit std::atomic<std::chrono::steady_clock::time_point> next_look{};

constinit thread_local unsigned reads_of_thread = 0;
constinit thread_local unsigned cached_in_a_row = 0;
constinit thread_local uint64_t bypassing_reads_of_thread = 0;

struct Blocks {
  uint64_t from;
  std::size_t bytes;
};

// Those that these bytes lie in.
Blocks blocks_around(uint64_t offset, std::size_t bytes, std::size_t block_bytes) {
  const std::size_t in_front = offset % block_bytes;
  return {offset - in_front, (in_front + bytes + block_bytes - 1) / block_bytes * block_bytes};
}

// The least that can be read of the file past the cache (statx(2), Linux 6.1); a page if the system
// does not tell.
std::size_t sector_bytes_of([[maybe_unused]] int descriptor) {
#ifdef STATX_DIOALIGN
  struct statx about{};
  const bool is_told = statx(descriptor, "", AT_EMPTY_PATH, STATX_DIOALIGN, &about) == 0 &&
                       (about.stx_mask & STATX_DIOALIGN) != 0 && about.stx_dio_offset_align > 0;
  if (is_told) return about.stx_dio_offset_align;
#endif
  return kPageBytes;
}

// The same file once more, whatever has become of its name.
std::optional<Descriptor> open_direct(const CachedPages& pages) {
  rlimit allowed{};
  if (getrlimit(RLIMIT_NOFILE, &allowed) != 0 || !pages.are_known()) return {};
  // Not by open_descriptor(), which closes other files where none is left.
  const std::string path = "/proc/self/fd/" + std::to_string(pages.descriptor());
  const int number = open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
  if (number < 0) return {};
  Descriptor opened(number);
  // The system gives out the lowest number that is free.
  if (number <= STDERR_FILENO || static_cast<rlim_t>(number) >= allowed.rlim_cur / 4) return {};
  return opened;
}

}  // namespace

CacheAdmission& process_cache_admission() {
  if (++reads_of_thread % kReadsPerLook != 0) return process_admission;
  const auto now = std::chrono::steady_clock::now();
  auto due = next_look.load(std::memory_order_relaxed);
  if (now >= due && next_look.compare_exchange_strong(due, now + kTimePerLook)) {
    process_admission.note_memory(process_memory({}), unused_memory({}));
  }
  return process_admission;
}

uint64_t bypassing_reads() {
  return bypassing_reads_of_thread;
}

CacheBypass::~CacheBypass() {
  if (const int descriptor = direct_.load(); descriptor >= 0) close(descriptor);
}

int CacheBypass::direct() {
  int known = direct_.load(std::memory_order_acquire);
  if (known != kNotOpened) return known;
  std::optional<Descriptor> opened = open_direct(cached_);
  if (opened) sector_bytes_.store(sector_bytes_of(opened->get()), std::memory_order_relaxed);
  if (!direct_.compare_exchange_strong(known, opened ? opened->get() : kNone)) return known;
  return opened ? opened->release() : kNone;
}

bool CacheBypass::is_uncached(uint64_t offset, std::size_t bytes) const {
  const Blocks pages = blocks_around(offset, bytes, kPageBytes);
  return cached_.lack_any(pages.from, pages.bytes);
}

bool CacheBypass::read(uint64_t offset, char* to, std::size_t bytes, CacheAdmission* admission) {
  if (bytes > kLargestPiece) return false;
  const bool trusts = ++cached_in_a_row > kCachedBeforeTrusting;
  if (trusts && cached_in_a_row % kReadsPerQuestion != 0) return false;
  if (!is_uncached(offset, bytes)) return false;
  cached_in_a_row = 0;
  if (admission->admits_all()) read_around(cached_, offset, admission);
  if (admission->admits(reinterpret_cast<uintptr_t>(this), offset, bytes)) return false;
  const int descriptor = direct();
  if (descriptor == kNone) return false;
  const Blocks sectors =
      blocks_around(offset, bytes, sector_bytes_.load(std::memory_order_relaxed));
  const std::size_t room = blocks_around(0, sectors.bytes, kPageBytes).bytes;
  const std::unique_ptr<char, void (*)(void*)> pages(
      static_cast<char*>(std::aligned_alloc(kPageBytes, room)), std::free);
  if (pages == nullptr) return false;
  // The file may end within the last sector.
  const int64_t got =
      pread(descriptor, pages.get(), sectors.bytes, static_cast<off_t>(sectors.from));
  const std::size_t in_front = offset - sectors.from;
  if (got < static_cast<int64_t>(in_front + bytes)) return false;
  std::memcpy(to, pages.get() + in_front, bytes);
  ++bypassing_reads_of_thread;
  return true;
}

// With a descriptor of its own: a file that is kept in memory is not read again.
bool CacheBypass::read_to_keep(uint64_t offset, char* to, std::size_t bytes) const {
  const bool is_aligned = (offset | reinterpret_cast<uintptr_t>(to) | bytes) % kPageBytes == 0;
  if (bytes < kLeastKeptBytes || !is_aligned) return false;
  const std::optional<Descriptor> direct = open_direct(cached_);
  if (!direct) return false;
  for (std::size_t done = 0; done < bytes; done += kKeptPiece) {
    const std::size_t piece = std::min(kKeptPiece, bytes - done);
    const uint64_t from = offset + done;
    // A fresh huge page can take milliseconds. Where the system meets it on our behalf, it keeps
    // all other threads from mapping memory for so long; a fault of our own does not (Linux 6.4).
    static_cast<volatile char*>(to)[done] = 0;
    const int descriptor = cached_.lack_any(from, piece) ? direct->get() : cached_.descriptor();
    const ssize_t got = pread(descriptor, to + done, piece, static_cast<off_t>(from));
    if (got != static_cast<ssize_t>(piece)) return false;
  }
  return true;
}

}  // namespace ashlar
