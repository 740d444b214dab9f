#include "base/decimal.h"

#include <gtest/gtest.h>

#include <limits>

namespace ashlar {
namespace {

TEST(DecimalToDouble, ReadsTheNearestDouble) {
  EXPECT_EQ(decimal_to_double("-1.5e3"), -1500.0);
  EXPECT_EQ(decimal_to_double("0.1"), 0.1);
  EXPECT_EQ(decimal_to_double("0e-999"), 0.0);
  EXPECT_EQ(decimal_to_double("5e-324"), std::numeric_limits<double>::denorm_min());
  EXPECT_EQ(decimal_to_double(std::string_view("12.5", 2)), 12.0);
}

TEST(DecimalToDouble, RefusesOtherTextsAndMagnitudesOutOfRange) {
  for (const char* text : {"", " 1", "+1", "1 ", "1e", "0x10", "inf", "nan", "1e999", "1e-999"}) {
    EXPECT_EQ(decimal_to_double(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace ashlar
