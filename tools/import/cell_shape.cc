#include "tools/import/cell_shape.h"

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "tools/import/cell_number.h"
#include "tools/import/column_survey.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMinimumHexadecimalBytes = 16;

bool consists_of(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

// `rest` is a cell without its digits.
bool separates_digit_groups(std::string_view rest) {
  constexpr std::string_view kSeparators = " +-./:,()";
  constexpr auto kWords =
      std::to_array<std::string_view>({"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug",
                                       "sep", "oct", "nov", "dec", "t::", "t:", "am", "pm", "utc"});
  if (consists_of(rest, kSeparators)) return true;
  const std::string_view word = rest.substr(rest.find_first_not_of(kSeparators), 3);
  return std::ranges::any_of(kWords, [&](auto known) { return is_word(word, known); });
}

CellShape shape_with_digits(std::string_view cell, const std::string& rest) {
  using enum CellShape::Kind;
  if (rest.empty() && cell.size() == 4 && (cell.starts_with("19") || cell.starts_with("20")))
    return {kYear};
  if (rest.starts_with("+ ")) return {kDigitGroups};
  if (rest.empty()) return {kNumber};
  for (const char mark : {'.', ','}) {
    if (const auto number = read_cell_number(cell, mark))
      return {number->unit.empty() || number->is_currency ? kNumber : kAmount};
  }
  if (separates_digit_groups(rest) || read_cell_date(cell)) return {kDigitGroups};
  if (cell.size() >= kMinimumHexadecimalBytes && consists_of(rest, "abcdefABCDEF-:"))
    return {kHexadecimal};
  return {kCode, rest};
}

}  // namespace

CellShape shape_of_cell(std::string_view cell) {
  using enum CellShape::Kind;
  if (cell.empty() || is_missing_marker(cell) || is_word(cell, "inf")) return {kMissing};
  if (read_cell_boolean(cell)) return {kBoolean};
  if (cell.find('.', std::min(cell.find('@', 1), cell.find("://"))) != std::string_view::npos)
    return {kAddress};
  std::string rest(cell);
  if (std::erase_if(rest, [](char byte) { return byte >= '0' && byte <= '9'; }) > 0)
    return shape_with_digits(cell, rest);
  return {cell.size() == 2 && consists_of(cell, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") ? kInitials : kText};
}

}  // namespace ashlar::tools
