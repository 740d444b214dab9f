// What the JSON of ASH.ENGINE and ASH.LOCATE is made of.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/json_object.h"

namespace ashlar::web {

inline constexpr std::size_t kShownBytes = 64;

// Any bytes as UTF-8 for people to read: \xNN for control and invalid bytes, \\ for a backslash,
// and an ellipsis in place of what follows the first `most_bytes`.
std::string display_text(std::string_view bytes, std::size_t most_bytes = kShownBytes);

// Each adds null if there is no value. A text must be UTF-8.
void add_nullable(JsonObject* json, std::string_view name, std::optional<uint64_t> number);
void add_nullable(JsonObject* json, std::string_view name, const std::optional<std::string>& text);

// `to_json(item)` returns the JSON of one element.
template <typename Items, typename ToJson>
std::string json_array(Items&& items, const ToJson& to_json) {
  std::string text = "[";
  for (const auto& item : items) text.append(text.size() == 1 ? "" : ",").append(to_json(item));
  return text + "]";
}

}  // namespace ashlar::web
