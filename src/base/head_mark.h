// How an entry says that its value is the head of a collection: a hash, list, set, sorted set or
// stream (docs/internals/decisions/0047-heads-are-marked-in-the-expiry.md).
//
// The mark is part of the entry's 64-bit expiry field, so that it travels wherever the expiry does:
//
//   0                          a plain value that never expires
//   below kHeadMark            a plain value, and its deadline in milliseconds since the epoch
//   kHeadMark | deadline       a head; a deadline of 0 means never
//
// No plain deadline reaches kHeadMark: the largest is the current time plus INT64_MAX.
#pragma once

#include <algorithm>
#include <cstdint>

namespace ashlar {

inline constexpr uint64_t kHeadMark = uint64_t{3} << 62;
inline constexpr uint64_t kLatestHeadDeadline = ~kHeadMark;

constexpr bool marks_head(uint64_t expiry) {
  return expiry >= kHeadMark;
}

// The time at which the entry expires; 0 for never.
constexpr uint64_t deadline_of(uint64_t expiry) {
  return marks_head(expiry) ? expiry - kHeadMark : expiry;
}

// Whether an entry with this expiry field has expired by `now_ms`.
constexpr bool has_expired(uint64_t expiry, uint64_t now_ms) {
  return expiry != 0 && expiry != kHeadMark && now_ms >= deadline_of(expiry);
}

// The expiry field of a head.
constexpr uint64_t head_expiry(uint64_t deadline_ms) {
  return kHeadMark | std::min(deadline_ms, kLatestHeadDeadline);
}

// The expiry field `expiry` with another deadline; a head stays a head.
constexpr uint64_t with_deadline(uint64_t expiry, uint64_t deadline_ms) {
  return marks_head(expiry) ? head_expiry(deadline_ms) : deadline_ms;
}

}  // namespace ashlar
