#include "tools/import/cell_number.h"

#include <algorithm>
#include <cstddef>

namespace ashlar::tools {
namespace {

constexpr std::size_t kGroupDigits = 3;
constexpr std::size_t kMostExponentDigits = 3;

std::size_t count_digits(std::string_view text) {
  std::size_t count = 0;
  while (count < text.size() && text[count] >= '0' && text[count] <= '9') ++count;
  return count;
}

std::string_view take_front(std::string_view* rest, std::size_t length) {
  const std::string_view front = rest->substr(0, length);
  rest->remove_prefix(length);
  return front;
}

bool take_prefix(std::string_view* rest, std::string_view prefix) {
  if (!rest->starts_with(prefix)) return false;
  rest->remove_prefix(prefix.size());
  return true;
}

std::string_view group_mark_at(std::string_view rest, char decimal_mark) {
  if (rest.empty() || rest[0] == decimal_mark) return {};
  for (const std::string_view mark : {",", ".", " ", "'", "’", "\u00a0", "\u202f", "\u2009"}) {
    if (rest.starts_with(mark)) return mark;
  }
  return {};
}

// Returns the number of digits.
std::size_t take_integer(std::string_view* rest, char decimal_mark, CellNumber* number) {
  std::size_t digits = count_digits(*rest);
  std::size_t length = digits;
  if (digits > 0 && digits <= kGroupDigits) {
    const std::string_view mark = group_mark_at(rest->substr(length), decimal_mark);
    while (!mark.empty() && rest->substr(length).starts_with(mark) &&
           count_digits(rest->substr(length + mark.size())) == kGroupDigits) {
      number->group_mark = mark;
      length += mark.size() + kGroupDigits;
      digits += kGroupDigits;
    }
  }
  number->integer = take_front(rest, length);
  return digits;
}

// A bare 12E3 is more likely to be a product code than a number.
std::string_view take_exponent(std::string_view* rest, bool accepts_bare) {
  if (rest->size() < 2 || (rest->front() != 'e' && rest->front() != 'E')) return {};
  const std::size_t lead = (*rest)[1] == '+' || (*rest)[1] == '-' ? 2 : 1;
  const std::size_t digits = count_digits(rest->substr(lead));
  if (digits == 0 || digits > kMostExponentDigits) return {};
  if (lead == 1 && !accepts_bare && rest->front() == 'E') return {};
  return take_front(rest, lead + digits);
}

}  // namespace

void CellNumber::append_json(std::string* out) const {
  if (is_negative) *out += '-';
  const std::size_t first = std::min(integer.size(), integer.find_first_of("123456789"));
  if (first == integer.size()) *out += '0';
  for (const char byte : integer.substr(first)) {
    if (byte >= '0' && byte <= '9') *out += byte;
  }
  if (!fraction.empty()) out->append(".").append(fraction);
  if (!exponent.empty()) out->append(exponent);
}

std::optional<CellNumber> read_cell_number(std::string_view cell, char decimal_mark,
                                           bool accepts_codes) {
  CellNumber number;
  number.is_negative = take_prefix(&cell, "-") || take_prefix(&cell, "\u2212");
  number.has_plus = !number.is_negative && take_prefix(&cell, "+");
  number.digits = take_integer(&cell, decimal_mark, &number);
  if (number.digits > 1 && number.integer[0] == '0' && !accepts_codes) return std::nullopt;
  if (take_prefix(&cell, {&decimal_mark, 1})) {
    number.fraction = take_front(&cell, count_digits(cell));
    if (number.fraction.empty() && !accepts_codes) return std::nullopt;
  }
  if (number.digits == 0 && number.fraction.empty()) return std::nullopt;
  number.exponent = take_exponent(&cell, accepts_codes || !number.fraction.empty());
  if (!cell.empty()) return std::nullopt;
  return number;
}

}  // namespace ashlar::tools
