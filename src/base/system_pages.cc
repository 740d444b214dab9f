#include "base/system_pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>

#include "base/check.h"

namespace ashlar {

std::size_t system_page_bytes() {
  return static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
}

std::size_t whole_system_pages(std::size_t bytes) {
  const std::size_t page = system_page_bytes();
  return (bytes + page - 1) / page * page;
}

void unmap_pages(char* data, std::size_t bytes) {
  if (bytes == 0 || munmap(data, bytes) == 0) return;
  // Splitting a mapping fails at vm.max_map_count. Any other error is a bug in the caller.
  ASHLAR_CHECK(errno == ENOMEM);
  // The addresses stay reserved, but the memory is returned unless it is locked.
  static_cast<void>(madvise(data, bytes, MADV_DONTNEED));
}

void collapse_pages(const char* data, std::size_t bytes) {
  constexpr int kCollapse = 25;  // MADV_COLLAPSE, which older headers lack
  ::madvise(const_cast<char*>(data), bytes, kCollapse);
}

}  // namespace ashlar
