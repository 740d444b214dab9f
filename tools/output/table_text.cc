// Columns of text beside each other.
#include <unicode/uchar.h>
#include <unicode/utf8.h>

#include <algorithm>
#include <numeric>

#include "tools/output/row_printer.h"

namespace ashlar::tools {

namespace {

constexpr std::size_t kGap = 2;        // blanks between columns
constexpr std::size_t kNarrowest = 4;  // to which a column is cut

// How many columns a terminal takes for the character at *at, which moves behind it: two for those
// of East Asian width and most pictures, none for marks on the one before (Unicode, UAX 11).
std::size_t next_width(std::string_view text, std::size_t* at) {
  UChar32 character = 0;
  U8_NEXT(text.data(), *at, text.size(), character);
  constexpr uint32_t kNoWidth = U_GC_MN_MASK | U_GC_ME_MASK | U_GC_CF_MASK;
  if (character >= 0 && (U_GET_GC_MASK(character) & kNoWidth) != 0) return 0;
  const int width = u_getIntPropertyValue(character, UCHAR_EAST_ASIAN_WIDTH);
  return width == U_EA_WIDE || width == U_EA_FULLWIDTH ? 2 : 1;
}

std::size_t width_of(std::string_view text) {
  std::size_t width = 0;
  for (std::size_t at = 0; at < text.size();) width += next_width(text, &at);
  return width;
}

// The text in exactly `width` columns.
std::string fitted(std::string_view text, std::size_t width, bool right) {
  const std::size_t actual = width_of(text);
  if (actual <= width) {
    const std::string blanks(width - actual, ' ');
    return right ? blanks + std::string(text) : std::string(text) + blanks;
  }
  std::size_t end = 0;
  std::size_t left = width - 1;
  for (std::size_t at = 0;; end = at) {
    const std::size_t wanted = next_width(text, &at);
    if (wanted > left) break;
    left -= wanted;
  }
  return std::string(text.substr(0, end)) + "…" + std::string(left, ' ');
}

// Makes the widest column narrower until the line fits, or no column can be cut any more.
void cut_to(std::vector<std::size_t>* widths, std::size_t columns) {
  const auto total = [&] {
    return std::accumulate(widths->begin(), widths->end(), kGap * (widths->size() - 1));
  };
  for (std::size_t now = total(); now > columns; --now) {
    auto widest = std::ranges::max_element(*widths);
    if (*widest <= kNarrowest) return;
    --*widest;
  }
}

std::string table_line(const std::vector<std::string>& cells,
                       const std::vector<std::size_t>& widths, const std::vector<bool>& right) {
  std::string line;
  for (std::size_t number = 0; number < cells.size(); ++number) {
    if (number > 0) line.append(kGap, ' ');
    line += fitted(cells[number], widths[number], right[number]);
  }
  line.erase(line.find_last_not_of(' ') + 1);
  return line + "\n";
}

}  // namespace

std::string render_table(const std::vector<std::string>& head,
                         const std::vector<std::vector<std::string>>& rows,
                         const std::vector<bool>& right, std::size_t columns) {
  if (head.empty()) return {};
  std::vector<std::size_t> widths;
  for (const std::string& title : head) widths.push_back(width_of(title));
  for (const auto& row : rows) {
    for (std::size_t number = 0; number < row.size(); ++number) {
      widths[number] = std::max(widths[number], width_of(row[number]));
    }
  }
  if (columns > 0) cut_to(&widths, columns);
  std::string text = table_line(head, widths, right);
  for (const auto& row : rows) text += table_line(row, widths, right);
  return text;
}

}  // namespace ashlar::tools
