#include "document/update_arithmetic.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "document/json_arithmetic.h"
#include "document/json_number.h"
#include "document/json_text.h"

namespace ashlar {
namespace {

// The precision of IEEE 754 decimal128.
constexpr std::size_t kDecimalPrecision = 34;
constexpr std::size_t kMaximumDecimalDigits = 1000;
// A result with more zeros after its point is written with an exponent.
constexpr std::size_t kMaximumLeadingZeros = 20;

// ±digits * 10^exponent. The digits start with the least significant, and may have leading zeros.
struct Decimal {
  bool negative = false;
  std::vector<int> digits;
  int exponent = 0;
};

bool is_whole_kind(const JsonValue& value) {
  return value.kind() == JsonValue::Kind::kInt || value.kind() == JsonValue::Kind::kUint;
}

bool is_integer_of(const JsonValue& value, int64_t wanted) {
  return value.kind() == JsonValue::Kind::kInt && value.as_int() == wanted;
}

bool is_computable(const JsonValue& value) {
  return is_whole_kind(value) || value.kind() == JsonValue::Kind::kDouble;
}

double nearest_double(const JsonValue& value) {
  if (value.kind() == JsonValue::Kind::kInt) return static_cast<double>(value.as_int());
  if (value.kind() == JsonValue::Kind::kUint) return static_cast<double>(value.as_uint());
  return value.as_double();
}

std::string significant_digits(const JsonValue& value) {
  const std::string text = to_json(value);
  const auto spelling = spell_number(text);
  return spelling ? DecimalNumber(*spelling).digits : std::string();
}

bool exceeds_double(const JsonValue& value) {
  return significant_digits(value) != significant_digits(JsonValue::number(nearest_double(value)));
}

Status result_out_of_range() {
  return Status::invalid_argument("the result is out of range");
}

Result<Decimal> to_decimal(const JsonValue& value) {
  const std::string text = to_json(value);
  const NumberSpelling spelling = spell_number(text).value_or(NumberSpelling());
  const std::string digits = std::string(spelling.integer).append(spelling.fraction);
  const uint64_t power = std::strtoull(std::string(spelling.exponent).c_str(), nullptr, 10);
  if (digits.size() > kMaximumDecimalDigits || power > kMaximumDecimalDigits) {
    return Status::invalid_argument("a number has more than " +
                                    std::to_string(kMaximumDecimalDigits) + " digits");
  }
  Decimal decimal{spelling.negative, {}, static_cast<int>(power)};
  if (spelling.exponent_negative) decimal.exponent = -decimal.exponent;
  decimal.exponent -= static_cast<int>(spelling.fraction.size());
  for (auto digit = digits.rbegin(); digit != digits.rend(); ++digit) {
    decimal.digits.push_back(*digit - '0');
  }
  return decimal;
}

// Brings every digit into 0 to 9, and removes leading zeros. The total must not be negative.
void carry_digits(std::vector<int>* digits) {
  int carry = 0;
  for (std::size_t at = 0; at < digits->size() || carry > 0; ++at) {
    if (at == digits->size()) digits->push_back(0);
    const int total = (*digits)[at] + carry;
    (*digits)[at] = (total % 10 + 10) % 10;
    carry = (total - (*digits)[at]) / 10;
  }
  while (digits->size() > 1 && digits->back() == 0) digits->pop_back();
}

Decimal add_decimals(Decimal a, Decimal b) {
  const int exponent = std::min(a.exponent, b.exponent);
  for (Decimal* each : {&a, &b}) {
    each->digits.insert(each->digits.begin(), static_cast<std::size_t>(each->exponent - exponent),
                        0);
    each->exponent = exponent;
  }
  a.digits.resize(std::max(a.digits.size(), b.digits.size()));
  b.digits.resize(a.digits.size());
  if (std::lexicographical_compare(a.digits.rbegin(), a.digits.rend(), b.digits.rbegin(),
                                   b.digits.rend())) {
    std::swap(a, b);
  }
  const int sign = a.negative == b.negative ? 1 : -1;
  for (std::size_t at = 0; at < a.digits.size(); ++at) a.digits[at] += sign * b.digits[at];
  return a;
}

Decimal multiply_decimals(const Decimal& a, const Decimal& b) {
  Decimal product{a.negative != b.negative, std::vector<int>(a.digits.size() + b.digits.size()),
                  a.exponent + b.exponent};
  for (std::size_t i = 0; i < a.digits.size(); ++i) {
    for (std::size_t j = 0; j < b.digits.size(); ++j) {
      product.digits[i + j] += a.digits[i] * b.digits[j];
    }
  }
  return product;
}

// Half away from zero.
void round_decimal(std::size_t precision, Decimal* decimal) {
  std::vector<int>& digits = decimal->digits;
  carry_digits(&digits);
  if (digits.size() <= precision) return;
  const std::size_t dropped = digits.size() - precision;
  if (digits[dropped - 1] >= 5) ++digits[dropped];
  digits.erase(digits.begin(), digits.begin() + static_cast<std::ptrdiff_t>(dropped));
  decimal->exponent += static_cast<int>(dropped);
  carry_digits(&digits);
}

// Always with a point or an exponent, like a double.
std::string decimal_text(const Decimal& decimal) {
  std::string text;
  for (auto digit = decimal.digits.rbegin(); digit != decimal.digits.rend(); ++digit) {
    text.push_back(static_cast<char>('0' + *digit));
  }
  const std::string sign = decimal.negative && text != "0" ? "-" : "";
  if (decimal.exponent == 0) return sign + text + ".0";
  const auto places = static_cast<std::size_t>(std::abs(decimal.exponent));
  if (decimal.exponent > 0 || places > text.size() + kMaximumLeadingZeros) {
    return sign + text + "e" + std::to_string(decimal.exponent);
  }
  if (text.size() <= places) text.insert(0, places + 1 - text.size(), '0');
  return sign + text.insert(text.size() - places, ".");
}

template <typename Operation>
Result<JsonValue> compute_in_decimal(const JsonValue& a, const JsonValue& b, Operation operation) {
  ASHLAR_TRY_ASSIGN(const Decimal first, to_decimal(a));
  ASHLAR_TRY_ASSIGN(const Decimal second, to_decimal(b));
  Decimal result = operation(first, second);
  round_decimal(std::max({kDecimalPrecision, first.digits.size(), second.digits.size()}), &result);
  std::optional<JsonValue> number = parse_number(decimal_text(result));
  if (!number || !is_computable(*number)) return result_out_of_range();
  return std::move(*number);
}

// Doubles are computed from their shortest decimal text, so that 19.90 * 3 is 59.7. The result is
// a double again, so that repeated changes do not make it longer and longer.
template <typename Operation>
Result<JsonValue> compute_fraction(const JsonValue& a, const JsonValue& b, Operation operation) {
  if (exceeds_double(a) || exceeds_double(b)) return compute_in_decimal(a, b, operation);
  ASHLAR_TRY_ASSIGN(const JsonValue result,
                    compute_in_decimal(JsonValue::number(nearest_double(a)),
                                       JsonValue::number(nearest_double(b)), operation));
  return JsonValue::number(nearest_double(result));
}

// As in sums, the result may exceed int64 only if an operand does.
Result<JsonValue> multiply_integers(const JsonValue& a, const JsonValue& b) {
  if (a.kind() == JsonValue::Kind::kInt && b.kind() == JsonValue::Kind::kInt) {
    int64_t product = 0;
    if (__builtin_mul_overflow(a.as_int(), b.as_int(), &product)) return result_out_of_range();
    return JsonValue::integer(product);
  }
  if (is_integer_of(a, 0) || is_integer_of(b, 0)) return JsonValue::integer(0);
  return result_out_of_range();
}

}  // namespace

Result<JsonValue> sum_for_update(const JsonValue& a, const JsonValue& b) {
  if (!is_computable(a) || !is_computable(b) || is_integer_of(a, 0) || is_integer_of(b, 0) ||
      (is_whole_kind(a) && is_whole_kind(b))) {
    return add_numbers(a, b);
  }
  return compute_fraction(a, b, add_decimals);
}

Result<JsonValue> product_for_update(const JsonValue& a, const JsonValue& b) {
  if (!is_computable(a) || !is_computable(b)) {
    return Status::invalid_argument("only numbers of up to 64 bits can be multiplied");
  }
  if (is_integer_of(a, 1)) return b;
  if (is_integer_of(b, 1)) return a;
  if (is_whole_kind(a) && is_whole_kind(b)) return multiply_integers(a, b);
  return compute_fraction(a, b, multiply_decimals);
}

}  // namespace ashlar
