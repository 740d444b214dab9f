// Expiry times in the arguments of commands.
#pragma once

#include <cstdint>
#include <string>

#include "commands/core/call.h"

namespace ashlar::redis {

// How a command or an option gives a time.
struct TimeFormat {
  int64_t unit_ms = 1;
  bool is_relative = false;

  friend bool operator==(const TimeFormat&, const TimeFormat&) = default;
};
inline constexpr TimeFormat kSecondsFromNow{1000, true};
inline constexpr TimeFormat kMillisecondsFromNow{1, true};
inline constexpr TimeFormat kUnixSeconds{1000, false};
inline constexpr TimeFormat kUnixMilliseconds{1, false};

// In milliseconds since the epoch; it may be in the past, or negative. `time` itself must be at
// least `minimum`.
inline Result<int64_t> deadline_argument(const Call& call, std::string_view time, TimeFormat format,
                                         int64_t minimum) {
  ASHLAR_TRY_ASSIGN(int64_t at_ms, integer_argument(time));
  const auto base_ms = static_cast<int64_t>(format.is_relative ? call.store.now_ms() : 0);
  if (at_ms < minimum || __builtin_mul_overflow(at_ms, format.unit_ms, &at_ms) ||
      __builtin_add_overflow(at_ms, base_ms, &at_ms)) {
    return command_error("ERR invalid expire time in '" + std::string(call.command.name) +
                         "' command");
  }
  return at_ms;
}

}  // namespace ashlar::redis
