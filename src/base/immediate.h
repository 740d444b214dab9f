// Where the library refuses a call of run_immediately(). Disk reads obey its NoWaitScope.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ashlar/status.h"

namespace ashlar::immediate {

// Whether the calling thread is inside run_immediately().
bool is_active();
// Whether a failure may stand for a refusal.
inline bool is_refusal(const Status& status) {
  return status.is(StatusCode::kBusy) && is_active();
}
// Before a wait. kBusy inside run_immediately(), which then returns false.
Status check_wait();
// Between two short steps of work that may be long. As check_wait(), once the time is up. The time
// starts with the first check, so a call that makes none does not read the clock.
Status check_time();

// Before so many bytes of JSON are parsed, or other work as long. Much is refused at once, and less
// once the time is up.
inline Status check_parse(std::size_t bytes) {
  constexpr std::size_t kUncheckedBytes = 1 << 10;
  constexpr std::size_t kMaximumBytes = 32 << 10;
  if (bytes < kUncheckedBytes) [[likely]]
    return {};
  return bytes < kMaximumBytes ? check_time() : check_wait();
}
// The same before so many bytes are copied.
inline Status check_copy(std::size_t bytes) {
  constexpr std::size_t kCopiedPerParsedByte = 32;
  return check_parse(bytes / kCopiedPerParsedByte);
}
// The same in a loop, whose steps of up to a few microseconds are numbered.
inline Status check_step(uint64_t number) {
  constexpr uint64_t kStepsBetweenClocks = 64;
  return number % kStepsBetweenClocks == kStepsBetweenClocks - 1 ? check_time() : Status();
}

}  // namespace ashlar::immediate
