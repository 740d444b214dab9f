#include "tools/import/cell_number.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "tools/import/cell_text.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kGroupDigits = 3;
constexpr std::size_t kMostExponentDigits = 3;

constexpr auto kCurrencies = std::to_array<std::string_view>(
    {"US$", "CA$", "AU$", "NZ$", "HK$", "MX$", "A$",  "C$",  "S$",  "R$",  "$",   "€",
     "£",   "¥",   "￥",  "円",  "₹",   "₩",   "₽",   "₺",   "₪",   "₱",   "฿",   "₫",
     "₴",   "₦",   "Rs.", "Ft",  "kr.", "kr",  "zł",  "Kč",  "Fr.", "USD", "EUR", "GBP",
     "CHF", "JPY", "CAD", "AUD", "SEK", "NOK", "DKK", "PLN", "CZK", "INR", "CNY", "BRL",
     "MXN", "NZD", "HKD", "SGD", "ZAR", "HUF", "KRW", "RUB"});
// A unit of one letter needs its space, because 12m and 1990s may be anything.
constexpr auto kUnits = std::to_array<std::string_view>(
    {"%",   "kg", "mg", " g", " t", "lbs", "lb", "oz",  "km", "cm", "mm",
     " m",  "m²", "mi", "ft", "ml", " l",  " L", "min", "ms", " h", " s",
     "kWh", "kW", " W", "°C", "°F", "pcs", "KB", "MB",  "GB", "TB"});

bool take_unit(std::string_view* cell, CellNumber* number) {
  for (const std::string_view currency : kCurrencies) {
    if (!take_prefix(cell, currency) && !take_suffix(cell, currency)) continue;
    number->unit = currency;
    return number->is_currency = true;
  }
  const auto* const unit =
      std::ranges::find_if(kUnits, [&](auto known) { return take_suffix(cell, known); });
  if (unit != kUnits.end()) number->unit = trim_blanks(*unit);
  return unit != kUnits.end();
}

bool take_sign(std::string_view* cell, CellNumber* number) {
  if (cell->starts_with('(') && take_suffix(cell, ")")) {
    number->is_negative = take_prefix(cell, "(");
  } else {
    number->has_plus = take_prefix(cell, "+");
    number->is_negative =
        !number->has_plus && (take_prefix(cell, "-") || take_prefix(cell, "\u2212") ||
                              take_prefix(cell, "–") || take_suffix(cell, "-"));
  }
  return number->is_negative || number->has_plus;
}

// Leaves the digits. A sign and a unit may stand in either order.
void take_affixes(std::string_view* cell, CellNumber* number) {
  for (bool has_sign = false; !cell->empty(); *cell = trim_blanks(*cell)) {
    if (is_digit_byte(cell->front()) && is_digit_byte(cell->back())) return;
    // 5,- is a whole amount.
    if (is_digit_byte(cell->front()) && (take_suffix(cell, ",-") || take_suffix(cell, ".-")))
      continue;
    if (!has_sign && take_sign(cell, number)) {
      has_sign = true;
    } else if (!number->unit.empty() || !take_unit(cell, number)) {
      return;
    }
  }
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
    while (!mark.empty() && rest->substr(length).starts_with(mark)) {
      const std::string_view after = rest->substr(length + mark.size());
      const std::size_t group = count_digits(after);
      // India writes amounts as 12,34,567.00. A bare 12,34,567 may be a list.
      const bool is_indian = group == 2 && mark == "," && after.substr(2).starts_with(',') &&
                             (number->is_currency || after.contains('.'));
      if (group != kGroupDigits && !is_indian) break;
      number->group_mark = mark;
      length += mark.size() + group;
      digits += group;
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

double CellNumber::mantissa() const {
  double value = 0;
  for (const char byte : integer) {
    if (byte >= '0' && byte <= '9') value = value * 10 + (byte - '0');
  }
  double scale = 1;
  for (const char byte : fraction) value += (byte - '0') * (scale *= 0.1);
  return is_negative ? -value : value;
}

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
  if (cell.empty()) return std::nullopt;
  if (!is_digit_byte(cell.front()) || !is_digit_byte(cell.back())) {
    const auto is_numeric = [](char byte) { return is_digit_byte(byte) || byte == '-'; };
    if (std::ranges::none_of(cell, is_numeric)) return std::nullopt;
    cell = trim_blanks(cell);
    take_affixes(&cell, &number);
    // The accounting format writes zero as "$ -".
    if (cell.empty() && number.is_currency && std::exchange(number.is_negative, false)) cell = "0";
  }
  number.digits = take_integer(&cell, decimal_mark, &number);
  if (number.digits > 1 && number.integer[0] == '0' && !accepts_codes) return std::nullopt;
  if (cell.empty() && number.digits > 0) return number;
  if (take_prefix(&cell, {&decimal_mark, 1})) {
    number.fraction = take_digits(&cell);
    if (number.fraction.empty() && !accepts_codes) return std::nullopt;
  }
  if (number.digits == 0 && number.fraction.empty()) return std::nullopt;
  number.exponent = take_exponent(&cell, accepts_codes || !number.fraction.empty());
  if (!cell.empty()) return std::nullopt;
  return number;
}

}  // namespace ashlar::tools
