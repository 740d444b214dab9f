// What the system's cache has of a file (cachestat(2), Linux 6.5).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace ashlar {

// Threads: any.
class CachedPages {
 public:
  // `descriptor`: of the file, which is read through the cache there; it must outlive this.
  explicit CachedPages(int descriptor) : descriptor_(descriptor) {}

  int descriptor() const { return descriptor_; }
  // How many of these bytes, which are whole pages, are cached or on their way there. Nothing where
  // the system does not tell. Takes a microsecond; the first call reads the file's first byte.
  std::optional<uint64_t> bytes_among(uint64_t offset, std::size_t bytes) const;
  // Whether any of them is known not to be. The same.
  bool lack_any(uint64_t offset, std::size_t bytes) const {
    return bytes_among(offset, bytes).value_or(bytes) < bytes;
  }
  // Whether the system tells of this file at all. Asked once, by reading the file's first byte.
  bool are_known() const;

 private:
  enum class System : unsigned char { kNotAsked, kTells, kDoesNotTell };

  const int descriptor_;
  mutable std::atomic<System> system_{System::kNotAsked};
};

}  // namespace ashlar
