// What a cell looks like, to tell a row of data from a header.
#pragma once

#include <string>
#include <string_view>

namespace ashlar::tools {

struct CellShape {
  enum class Kind : unsigned char {
    kMissing,
    kText,
    kInitials,  // NO, ID
    kYear,
    kNumber,
    kAmount,
    kDigitGroups,  // a date, a time, a telephone number or an IP address
    kBoolean,
    kAddress,  // of mail or the web
    kHexadecimal,
    kCode,  // INV-1042
  };

  bool operator==(const CellShape&) const = default;

  Kind kind = Kind::kMissing;
  std::string letters{};  // a code without its digits
};

CellShape shape_of_cell(std::string_view cell);

}  // namespace ashlar::tools
