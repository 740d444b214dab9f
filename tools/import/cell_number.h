// Numbers as tables write them: 1234.5, 1,234.5, 1.234,5, 1 234,5, 1'234.5, 1.5E+03.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ashlar::tools {

struct CellNumber {
  bool is_negative = false;
  std::string_view integer;     // with its group marks; empty in ".5"
  std::string_view group_mark;  // empty if the digits are not grouped
  std::string_view fraction;
  std::string_view exponent;  // with its letter

  // With all digits as they were written.
  void append_json(std::string* out) const;
};

// `decimal_mark` is '.' or ','. Cells whose text would suffer as a number are not numbers: those
// with a leading zero or plus sign, and integers of more than 15 digits, which a double rounds.
std::optional<CellNumber> read_cell_number(std::string_view cell, char decimal_mark);

}  // namespace ashlar::tools
