// What reads of several keys give.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar {

// Gets a key's index among those that were asked for, and its value during the call: null if there
// is none. `expires_at_ms` is meaningful only with a value; 0: never.
using VisitValue =
    std::function<void(std::size_t index, const std::string_view* value, uint64_t expires_at_ms)>;

// Puts them into *values, which must have a place for each and outlive it; the capacity of strings
// that are there is used again.
inline VisitValue put_into(std::vector<std::optional<std::string>>* values) {
  return [values](std::size_t index, const std::string_view* value, uint64_t) {
    std::optional<std::string>& to = (*values)[index];
    if (value == nullptr) {
      to.reset();
    } else if (to) {
      to->assign(*value);
    } else {
      to.emplace(*value);
    }
  };
}

}  // namespace ashlar
