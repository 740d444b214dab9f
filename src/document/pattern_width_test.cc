#include "document/pattern_width.h"

#include <gtest/gtest.h>

#include <string>

#include "document/path_pattern.h"

namespace ashlar {
namespace {

TEST(PatternWidth, CountsWhatCanBeActiveAtOnce) {
  EXPECT_EQ(pattern_width("hello"), 1u);
  EXPECT_EQ(pattern_width("aaaa"), 4u);
  EXPECT_EQ(pattern_width("red|green|blue"), 3u);
  EXPECT_EQ(pattern_width(R"([]{9}[:alpha:]\]]\p{Greek}.)"), 3u);
  EXPECT_EQ(pattern_width("(?:a?){1000}"), 1000u);
  EXPECT_EQ(pattern_width("(?i)(?P<n>[ab]{2,10}.){5}"), 55u);
  EXPECT_EQ(pattern_width("xa{100}"), 101u);
  EXPECT_EQ(pattern_width(R"(\Q.{100}\E)"), 1u);
}

TEST(PatternWidth, TakesUnfinishedExpressions) {
  for (const char* const text : {"(a", "a)", "[a", "[", "\\", "\\Qa", "\\p{L", "a{", "(?i)a"}) {
    EXPECT_LE(pattern_width(text), 2u) << text;
  }
}

TEST(PatternWidth, LimitsThePatternsOfPaths) {
  std::string pattern;
  for (int part = 0; part < 30; ++part) pattern += "(a?){1000}";
  EXPECT_EQ(PathPattern::compile(pattern), nullptr);
  EXPECT_NE(PathPattern::compile("(a?){1000}"), nullptr);
}

}  // namespace
}  // namespace ashlar
