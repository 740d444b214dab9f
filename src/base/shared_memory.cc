#include "base/shared_memory.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <string>
#include <system_error>

#include "base/system_pages.h"

namespace ashlar {
namespace {

// Without overcommitting, the first use of a page may fail, and that would be a SIGBUS.
bool must_commit_pages() {
  static const bool is_strict = std::ifstream("/proc/sys/vm/overcommit_memory").get() == '2';
  return is_strict;
}

Status no_shared_memory(StatusCode code) {
  return {code,
          "cannot share memory with other processes: " + std::generic_category().message(errno)};
}

}  // namespace

Result<std::unique_ptr<SharedMemory>> SharedMemory::create() {
  const int descriptor = ::memfd_create("ashlar", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (descriptor < 0) return no_shared_memory(StatusCode::kBusy);
  ::fcntl(descriptor, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_SEAL);
  ::fchmod(descriptor, 0444);  // or a reader could open it again for writing
  return std::unique_ptr<SharedMemory>(new SharedMemory(descriptor));
}

SharedMemory::~SharedMemory() {
  ::close(descriptor_);
}

int SharedMemory::open_read_only() const {
  return ::open(("/proc/self/fd/" + std::to_string(descriptor_)).c_str(), O_RDONLY | O_CLOEXEC);
}

Result<uint64_t> SharedMemory::allocate(std::size_t bytes) {
  const uint64_t size = whole_system_pages(bytes);
  constexpr uint64_t kHugePageBytes = uint64_t{2} << 20;
  const uint64_t alignment = size >= kHugePageBytes ? kHugePageBytes : 1;
  const Locked lock(mutex_);
  uint64_t offset = 0;
  for (const auto& [begin, length] : extents_) {
    if (offset + size <= begin) break;
    offset = (begin + length + alignment - 1) / alignment * alignment;
  }
  if (offset + size > file_bytes_) {
    rlimit limit{};
    ::getrlimit(RLIMIT_FSIZE, &limit);
    errno = EFBIG;  // the kernel would send SIGXFSZ too
    if (offset + size > limit.rlim_cur ||
        ::ftruncate(descriptor_, static_cast<off_t>(offset + size)) != 0)
      return no_shared_memory(StatusCode::kOutOfMemory);
    file_bytes_ = offset + size;
  }
  if (must_commit_pages() &&
      ::fallocate(descriptor_, 0, static_cast<off_t>(offset), static_cast<off_t>(size)) != 0)
    return no_shared_memory(StatusCode::kOutOfMemory);
  extents_.emplace(offset, size);
  return offset;
}

void SharedMemory::shrink(uint64_t offset, std::size_t bytes) noexcept {
  const uint64_t kept = whole_system_pages(bytes);
  UniqueLock lock(mutex_);
  const auto extent = extents_.find(offset);
  if (is_frozen_ || kept >= extent->second) return;
  const uint64_t freed = extent->second - kept;
  lock.unlock();  // a large extent takes milliseconds
  if (::fallocate(descriptor_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                  static_cast<off_t>(offset + kept), static_cast<off_t>(freed)) != 0)
    return;  // it has no zeros, and so must not be used again
  lock.lock();
  extent->second = kept;
  if (kept == 0) extents_.erase(extent);
}

void SharedMemory::freeze() {
  const Locked lock(mutex_);
  is_frozen_ = true;
}

}  // namespace ashlar
