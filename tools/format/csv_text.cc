#include "tools/format/csv_text.h"

#include <algorithm>
#include <array>

namespace ashlar::tools {

bool needs_formula_guard(std::string_view text) {
  // Spreadsheets in East Asian locales also accept the full-width signs.
  constexpr std::array<std::string_view, 10> kStarts = {"=",  "+",  "-",  "@",  "\t",
                                                        "\r", "＝", "＋", "－", "＠"};
  text.remove_prefix(std::min(text.size(), text.find_first_not_of("' \n")));
  return std::ranges::any_of(kStarts, [&](auto start) { return text.starts_with(start); });
}

std::string csv_line(const std::vector<std::string>& cells, char delimiter) {
  std::string special = {delimiter, '"', '\r', '\n'};
  if (delimiter != '\t') special += ";\t";
  std::string line;
  for (const std::string& cell : cells) {
    if (&cell != &cells.front()) line += delimiter;
    const bool is_padded = cell.starts_with(' ') || cell.ends_with(' ');
    if (!is_padded && cell.find_first_of(special) == std::string::npos) {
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
