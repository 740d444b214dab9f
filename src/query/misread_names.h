// Finds the names of fields that read as something else: a list, an expression or a direction.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar {

// It is a mistake only if no document has a field of that name.
struct Misreading {
  std::string_view name;
  std::string advice;
  // If there are any, the spelling alone says little, and a document must have all these fields.
  std::vector<std::string> parts{};
};

// The result refers to `name`.
std::optional<Misreading> misread_name(std::string_view name);
// For a field of a sort or an index. `previous` is the one before it, or empty.
std::optional<Misreading> misread_order(std::string_view name, std::string_view previous);

// Whether the prefix is a JSON object, or a field and an operator.
bool looks_like_filter(std::string_view prefix);

// A user's text as a message shows it: short, and without control characters.
std::string shown_text(std::string_view text);

}  // namespace ashlar
