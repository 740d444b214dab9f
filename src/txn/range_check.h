// Refuses the prefixes, ranges and deletions that find nothing only because of their spelling.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar {

// The text before the wildcard of a prefix such as "user:*", "user%" or "user:*:name".
std::optional<std::string_view> stem_of_pattern(std::string_view prefix);
Status refuse_pattern(std::string_view stem);

// Whether there is a key in [from, to). An empty `to` means no end.
using KeyProbe = std::function<Result<bool>(std::string_view from, std::string_view to)>;

// Each fails with kInvalidArgument if the call as it is finds no key, and its other reading does.
Status check_pattern(std::string_view prefix, const KeyProbe& probe);
// Only for a key such as "user:*", since others may well end with users' text.
Status check_deleted_pattern(std::string_view key, const KeyProbe& probe);
Status check_reverse_bounds(std::string_view from, std::string_view to, const KeyProbe& probe);

// These say whether one of the checks can fail.
inline bool has_wildcard(std::string_view prefix) {
  return prefix.contains('*') || prefix.ends_with('%');
}
inline bool ends_with_wildcard(std::string_view key) {
  return key.ends_with('*') || key.ends_with('%');
}
inline bool is_high_to_low(std::string_view from, std::string_view to) {
  return !to.empty() && from > to;
}

}  // namespace ashlar
