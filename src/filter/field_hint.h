// Advice for a filter that names a field as SQL or a spreadsheet would.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ashlar {

// Both functions return a remark that shows $["Unit Price"], or nothing if there is no such name.

// For a text that starts with "Unit Price", `Unit Price` or [Unit Price].
std::string quoted_field_hint(std::string_view rest);
// For Unit Price > 20, where `offset` is after the first word.
std::string bare_field_hint(std::string_view text, std::size_t offset);

}  // namespace ashlar
