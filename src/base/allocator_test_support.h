// For tests: how much memory the allocator has handed out.
#pragma once

#include <malloc.h>

#include <cstddef>
#include <optional>

namespace ashlar {

// In bytes; nullopt where the C library does not tell, as musl does not.
inline std::optional<std::size_t> allocated_bytes() {
#ifdef __GLIBC__
  const auto info = mallinfo2();
  return info.uordblks + info.hblkhd;
#else
  return std::nullopt;
#endif
}

}  // namespace ashlar
