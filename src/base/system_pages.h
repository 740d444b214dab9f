// The kernel's memory pages: 4 KiB on x86-64, and 4, 16 or 64 KiB on arm64. They are unrelated to
// the 4096-byte page of the file formats (kPageBytes).
#pragma once

#include <cstddef>

namespace ashlar {

std::size_t system_page_bytes();

// Rounds up to a multiple of system_page_bytes().
std::size_t whole_system_pages(std::size_t bytes);

// munmap(2). `data` must be aligned to a system page; `bytes` is rounded up to whole pages.
void unmap_pages(char* data, std::size_t bytes);

// Moves the contents into huge pages, at the same addresses, if the kernel can (Linux 6.1). Shared
// memory gets none otherwise.
void collapse_pages(const char* data, std::size_t bytes);

}  // namespace ashlar
