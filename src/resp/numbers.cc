#include "resp/numbers.h"

#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <memory>

#include "base/decimal.h"

namespace ashlar::redis {
namespace {

// The largest long double has 4,933 digits before the point.
constexpr std::size_t kMaximumRealCharacters = 5120;
// Integers below this are exact as doubles.
constexpr int64_t kExactIntegers = int64_t{1} << 53;

template <typename Real, typename Convert>
std::optional<Real> parse_real(std::string_view text, Convert convert) {
  if (text.empty() || text.size() >= kMaximumRealCharacters) return std::nullopt;
  if (std::isspace(static_cast<unsigned char>(text.front())) != 0) return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const Real value = convert(terminated.c_str(), &end);
  const bool out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != terminated.c_str() + terminated.size() || out_of_range || std::isnan(value)) {
    return std::nullopt;
  }
  return value;
}

}  // namespace

std::optional<int64_t> parse_integer(std::string_view text) {
  if (text == "0") return 0;
  const std::size_t first_digit = text.starts_with('-') ? 1 : 0;
  if (text.size() <= first_digit || text[first_digit] == '0') return std::nullopt;
  int64_t value = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || stop != std::to_address(text.end())) return std::nullopt;
  return value;
}

std::optional<double> parse_double(std::string_view text) {
  // This is quicker, and reads all but a plus sign and hexadecimal numbers.
  if (const auto value = decimal_to_double(text)) return value;
  return parse_real<double>(text,
                            [](const char* from, char** rest) { return std::strtod(from, rest); });
}

std::optional<long double> parse_long_double(std::string_view text) {
  return parse_real<long double>(
      text, [](const char* from, char** end) { return std::strtold(from, end); });
}

std::string format_double(double value) {
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  std::array<char, 32> text{};
  if (value != 0 && std::abs(value) < kExactIntegers) {
    if (const auto whole = static_cast<int64_t>(value); static_cast<double>(whole) == value)
      return {text.data(), std::to_chars(text.data(), text.data() + text.size(), whole).ptr};
  }
  char* const end =
      std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::general, 17)
          .ptr;
  return {text.data(), end};
}

std::string format_long_double(long double value) {
  std::string text(kMaximumRealCharacters, '\0');
  text.resize(static_cast<std::size_t>(std::snprintf(text.data(), text.size(), "%.17Lf", value)));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace ashlar::redis
