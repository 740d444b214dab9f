#include "tools/format/csv_text.h"

#include <algorithm>
#include <array>

#include "tools/format/json_text.h"

namespace ashlar::tools {

bool needs_formula_guard(std::string_view text) {
  // Spreadsheets in East Asian locales also accept the full-width signs.
  constexpr std::array<std::string_view, 10> kStarts = {"=",  "+",  "-",  "@",  "\t",
                                                        "\r", "＝", "＋", "－", "＠"};
  text.remove_prefix(std::min(text.size(), text.find_first_not_of("' \n")));
  return std::ranges::any_of(kStarts, [&](auto start) { return text.starts_with(start); });
}

bool needs_json_guard(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of('\'')));
  return (text.starts_with('{') || text.starts_with('[')) && is_json(text);
}

bool needs_key_guard(std::string_view name) {
  while (name.starts_with(kKeyGuard)) name.remove_prefix(kKeyGuard.size());
  return name == "key";
}

std::string csv_line(const std::vector<std::string>& cells, char delimiter,
                     const std::vector<bool>& is_quoted) {
  std::string special = {delimiter, '"', '\r', '\n'};
  if (delimiter != '\t') special += ";\t";
  std::string line;
  for (const std::string& cell : cells) {
    if (&cell != &cells.front()) line += delimiter;
    const bool is_padded = cell.starts_with(' ') || cell.ends_with(' ');
    const auto at = static_cast<std::size_t>(&cell - cells.data());
    if (!is_padded && (at >= is_quoted.size() || !is_quoted[at]) &&
        cell.find_first_of(special) == std::string::npos) {
      line += cell;
      continue;
    }
    line += '"';
    for (const char byte : cell) line.append(byte == '"' ? 2 : 1, byte);
    line += '"';
  }
  return line;
}

}  // namespace ashlar::tools
