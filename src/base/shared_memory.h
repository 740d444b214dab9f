// Memory that other processes can map: one anonymous file, divided into extents.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "ashlar/result.h"
#include "base/mutex.h"

namespace ashlar {

// A part of such a file. It is none if `bytes` is 0.
struct SharedRange {
  uint64_t offset = 0;
  uint64_t bytes = 0;
};

// The file is sparse, and can never shrink, so a mapping of it cannot fault.
//
// Threads: any.
class SharedMemory {
 public:
  // kBusy if no descriptor is left.
  static Result<std::unique_ptr<SharedMemory>> create();
  ~SharedMemory();
  SharedMemory(const SharedMemory&) = delete;
  SharedMemory& operator=(const SharedMemory&) = delete;

  int descriptor() const { return descriptor_; }
  // Another descriptor, through which nothing can be written; -1 and errno after a failure.
  int open_read_only() const;

  // The offset of so many zeros. kOutOfMemory, also beyond the process's limit on file sizes.
  Result<uint64_t> allocate(std::size_t bytes);
  // Frees the pages of an extent after its first `bytes`, and with 0 the extent.
  void shrink(uint64_t offset, std::size_t bytes) noexcept;
  // From now on nothing is freed, because another process may read it.
  void freeze();

 private:
  explicit SharedMemory(int descriptor) : descriptor_(descriptor) {}

  const int descriptor_;
  Mutex mutex_;
  std::map<uint64_t, uint64_t> extents_ ASHLAR_GUARDED_BY(mutex_);  // offset to size
  uint64_t file_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool is_frozen_ ASHLAR_GUARDED_BY(mutex_) = false;
};

}  // namespace ashlar
