#include "document/big_integer.h"

#include <tommath.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <new>

#include "base/check.h"

namespace ashlar {
namespace {

void require_success(mp_err result) {
  if (result == MP_MEM) throw std::bad_alloc();
  ASHLAR_CHECK(result == MP_OKAY);
}

struct BigInteger : mp_int {
  BigInteger() { require_success(mp_init(this)); }
  BigInteger(const BigInteger&) = delete;
  BigInteger& operator=(const BigInteger&) = delete;
  ~BigInteger() { mp_clear(this); }
};

}  // namespace

std::optional<SplitInteger> split_integer(std::string_view digits) {
  if (digits.size() > kMaximumIntegerDigits) return std::nullopt;
  BigInteger number, rest;
  require_success(mp_read_radix(&number, std::string(digits).c_str(), 10));
  const int cut = std::max(mp_count_bits(&number) - kDoubleBits, 0);
  require_success(mp_div_2d(&number, cut, &number, &rest));
  SplitInteger split{std::ldexp(mp_get_double(&number), cut), std::string(mp_ubin_size(&rest), 0)};
  require_success(mp_to_ubin(&rest, reinterpret_cast<unsigned char*>(split.rest.data()),
                             split.rest.size(), nullptr));
  const bool is_largest = split.whole == std::numeric_limits<double>::max();
  if (std::isinf(split.whole) || (is_largest && !split.rest.empty())) return std::nullopt;
  return split;
}

std::string to_digits(const SplitInteger& number) {
  BigInteger sum, rest;
  require_success(mp_set_double(&sum, number.whole));
  require_success(mp_from_ubin(&rest, reinterpret_cast<const unsigned char*>(number.rest.data()),
                               number.rest.size()));
  require_success(mp_add(&sum, &rest, &sum));
  // A digit holds more than three bits, and a zero byte ends the text.
  std::string digits(static_cast<std::size_t>(mp_count_bits(&sum)) / 3 + 2, 0);
  require_success(mp_to_radix(&sum, digits.data(), digits.size(), nullptr, 10));
  digits.resize(digits.find('\0'));
  return digits;
}

}  // namespace ashlar
