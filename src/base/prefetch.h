// Asking for memory before it is needed.
//
// A processor that has to look up a page's address for that waits for it: for several at once only
// if little else comes between them. And of many requests in a row it may drop some, as it never
// does with loads (docs/internals/OPTIMIZATIONS.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ashlar {

inline constexpr std::size_t kLineBytes = 64;

// Brings the cache line at `address`, which may be any, closer to the processor; returns at once.
//
// Not the bare builtin: GCC takes a function that does nothing but prefetch for one without effect
// and removes the calls to it (seen with 12.2 at -O2). The empty assembly counts as an effect.
inline void prefetch_line(const void* address) {
  __builtin_prefetch(address);
  asm volatile("" : : "r"(address));
}

// The same for every line of `bytes` bytes.
inline void prefetch_lines(uintptr_t address, std::size_t bytes) {
  for (std::size_t at = 0; at < bytes; at += kLineBytes) {
    prefetch_line(reinterpret_cast<const void*>(address + at));
  }
}
inline void prefetch_lines(const char* address, std::size_t bytes) {
  prefetch_lines(reinterpret_cast<uintptr_t>(address), bytes);
}

// For whoever is about to read a large value: all lines of one that is no longer than about a page,
// as he waits for any that is left out; of a longer one the first KiB, from where the processor
// goes on by itself.
inline void prefetch_value(uintptr_t address, std::size_t bytes) {
  constexpr std::size_t kWholeBytes = 4096 + 512;
  constexpr std::size_t kFirstBytes = 1024;
  prefetch_lines(address, bytes <= kWholeBytes ? address % kLineBytes + bytes : kFirstBytes);
}

// The same for the value of a record whose front was read; a short one has come along with that.
inline void prefetch_if_long(std::string_view value) {
  if (value.size() > 2 * kLineBytes) {
    prefetch_value(reinterpret_cast<uintptr_t>(value.data()), value.size());
  }
}

// For whoever copies piece behind piece, and has just been at so many `bytes` from `piece` on: asks
// for as much of the KiB behind them as he has not asked for yet. A processor that follows such
// copies by itself begins anew in each page.
inline void prefetch_behind(const char* piece, std::size_t bytes) {
  constexpr std::size_t kAheadBytes = 1024;
  const std::size_t fresh = std::min(bytes, kAheadBytes);
  prefetch_lines(reinterpret_cast<uintptr_t>(piece) + bytes + kAheadBytes - fresh, fresh);
}

// For whoever looks at the front of records that lie behind one another, where each says how long
// it is: asks for that of one further on, if those in between are as long as this one.
inline void prefetch_record_ahead(const char* record, std::size_t record_bytes) {
  constexpr std::size_t kRecords = 12;
  constexpr std::size_t kTwoLines = 128;
  prefetch_lines(reinterpret_cast<uintptr_t>(record) + kRecords * record_bytes, kTwoLines);
}

// As prefetch_line(), for a line that will be written.
inline void prefetch_line_to_write(const void* address) {
  __builtin_prefetch(address, 1);
  asm volatile("" : : "r"(address));
}

}  // namespace ashlar
