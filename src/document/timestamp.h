// Times as RFC 3339 text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar {

// Milliseconds since 1970 of "2024-01-12T09:30:00.5+01:00", whose offset may also be Z or +0100.
// nullopt for other text, and for a fraction of a millisecond unless `drops_microseconds` is set.
std::optional<int64_t> read_timestamp(std::string_view text, bool drops_microseconds);

// "2024-01-12T08:30:00.500Z"; nullopt outside the years 0 to 9999.
std::optional<std::string> timestamp_text(int64_t ms);

}  // namespace ashlar
