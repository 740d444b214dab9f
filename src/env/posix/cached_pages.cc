#include "env/posix/cached_pages.h"

#include <unistd.h>

namespace ashlar {
namespace {

std::optional<uint64_t> ask_system(int descriptor, uint64_t offset, std::size_t bytes) {
  // The headers of Debian 12 are older than the call.
  constexpr long kCachestat = 451;
  struct {
    uint64_t offset, bytes;
  } range{offset, bytes};
  struct {
    uint64_t cached, dirty, being_written, evicted, recently_evicted;
  } pages{};
  if (syscall(kCachestat, descriptor, &range, &pages, 0) != 0) return std::nullopt;
  return pages.cached * static_cast<uint64_t>(getpagesize());
}

}  // namespace

std::optional<uint64_t> CachedPages::bytes_among(uint64_t offset, std::size_t bytes) const {
  return are_known() ? ask_system(descriptor_, offset, bytes) : std::nullopt;
}

// Some file systems have a cache of their own, or leave it to another below them (ZFS, overlayfs).
bool CachedPages::are_known() const {
  System system = system_.load(std::memory_order_relaxed);
  if (system == System::kNotAsked) {
    char first = 0;
    const bool tells = pread(descriptor_, &first, 1, 0) == 1 && ask_system(descriptor_, 0, 1) > 0u;
    system = tells ? System::kTells : System::kDoesNotTell;
    system_.store(system, std::memory_order_relaxed);
  }
  return system == System::kTells;
}

}  // namespace ashlar
