// Numbers as tables write them: 1234.5, 1,234.5, 1.234,5, 1 234,5, 1'234.5, 1.5E+03, ($9.50), 3 kg.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::tools {

struct CellNumber {
  bool is_negative = false;
  bool has_plus = false;
  std::size_t digits = 0;       // of the integer
  std::string_view integer;     // with its group marks; empty in ".5"
  std::string_view group_mark;  // empty if the digits are not grouped
  std::string_view fraction;
  std::string_view exponent;  // with its letter
  std::string_view unit;      // static text; empty if there is none
  bool is_currency = false;   // the unit

  bool is_whole() const {
    return fraction.empty() || fraction.find_first_not_of('0') == std::string_view::npos;
  }
  // With its sign, but without its exponent.
  double mantissa() const;
  // With all digits as they were written.
  void append_json(std::string* out) const;
};

// `decimal_mark` is '.' or ','. Cells that look like codes, such as 007, 12E3 and 5., are numbers
// only with `accepts_codes`.
std::optional<CellNumber> read_cell_number(std::string_view cell, char decimal_mark,
                                           bool accepts_codes = false);

}  // namespace ashlar::tools
