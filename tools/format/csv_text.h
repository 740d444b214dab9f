// Cells and lines of CSV (RFC 4180) and TSV, as they are written.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ashlar::tools {

// Whether a spreadsheet might run the text as a formula, so that it needs an apostrophe before it.
// Leading apostrophes are ignored, which makes the guard reversible.
bool needs_formula_guard(std::string_view text);

// Whether the text would be read as an object or an array without an apostrophe before it. Leading
// apostrophes are ignored here too.
bool needs_json_guard(std::string_view text);

// An export has the entry's key in the column "key". A field of that name gets this prefix, and so
// does one whose name could be taken for the result.
inline constexpr std::string_view kKeyGuard = "value.";
bool needs_key_guard(std::string_view name);

// One line, without its end. Cells are quoted if any reader might split or trim them, and so are
// those that `is_quoted` marks.
std::string csv_line(const std::vector<std::string>& cells, char delimiter = ',',
                     const std::vector<bool>& is_quoted = {});

}  // namespace ashlar::tools
