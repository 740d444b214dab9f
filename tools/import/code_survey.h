// Tells a column of quantities from one of codes that are written like numbers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "tools/import/cell_number.h"

namespace ashlar::tools {

// Telephone numbers, postal codes and long ids are text. Threads: one.
class CodeSurvey {
 public:
  enum class Verdict : unsigned char {
    kQuantities,
    kCodes,
    kPlusSigns,  // may be either
  };

  void add(const CellNumber& number);
  Verdict verdict(std::string_view column_name) const;
  // Before the decimal mark; 0 if the numbers differ in that.
  std::size_t common_digits() const {
    return minimum_digits_ == maximum_digits_ ? minimum_digits_ : 0;
  }

 private:
  std::size_t minimum_digits_ = SIZE_MAX;
  std::size_t maximum_digits_ = 0;
  std::size_t telephone_digits_ = 0;  // the maximum among cells that a telephone number might be
  std::size_t plus_digits_ = 0;       // the maximum after a plus sign
  bool has_unsigned_ = false;
  bool has_negative_ = false;
  bool has_fraction_ = false;
  bool has_inexact_ = false;  // more than kExactDigits significant digits
};

}  // namespace ashlar::tools
