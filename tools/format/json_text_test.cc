#include "tools/format/json_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ashlar::tools {
namespace {

using testing::StartsWith;

TEST(JsonText, CompactTextKeepsEverythingButWhiteSpace) {
  EXPECT_EQ(compact_json(" { \"b\" : [ 1.10 , 12345678901234567890123 ], \"a b\":null } "),
            R"({"b":[1.10,12345678901234567890123],"a b":null})");
  EXPECT_EQ(compact_json(R"("a \" b")"), R"("a \" b")");
}

TEST(JsonText, OnlyCompactJsonIsCompact) {
  for (const char* yes :
       {"1", "-0.5e3", "null", "\"x y\"", "{}", "{\"a\":[1,{}]}", "1e999", "\"\\ud800\""}) {
    EXPECT_TRUE(is_compact_json(yes)) << yes;
  }
  for (const char* no : {"", "x", "1 ", "{\"a\": 1}", "{\"a\":1,}", "[1", "01", "nul", "\xff",
                         "\xef\xbb\xbf{}", "\"\xff\"", "\"\\ud800\\ud8\""}) {
    EXPECT_FALSE(is_compact_json(no)) << no;
  }
}

TEST(JsonText, ErrorsNameTheColumn) {
  EXPECT_TRUE(check_json("{\"a\": 1}").ok());
  EXPECT_THAT(std::string(check_json("{\"a\": x}").message()), StartsWith("column 7: "));
  EXPECT_THAT(std::string(check_json(std::string_view("[1]\0x", 5)).message()),
              StartsWith("column 4: "));
  EXPECT_THAT(std::string(check_json("").message()), StartsWith("column 1: "));
}

TEST(JsonText, NumbersAreJsonHoweverLarge) {
  EXPECT_TRUE(check_json(R"({"a": [-1e999, 1E+400], "b": 0.5})").ok());
  EXPECT_TRUE(is_json(std::string(1000, '9')));
  EXPECT_THAT(std::string(check_json("[1e999, 1e999, x]").message()), StartsWith("column 16: "));
  EXPECT_FALSE(is_json("[1e999, 01]"));
  EXPECT_FALSE(is_json("1e999x"));
}

TEST(JsonText, JsonThatIsNoDocumentIsStillJson) {
  constexpr std::size_t kDepth = 1'000'000;
  EXPECT_TRUE(is_json(std::string(kDepth, '[') + std::string(kDepth, ']')));
  EXPECT_TRUE(is_json(R"( {"a": [], "a": {"a": {}}} )"));
  for (const char* no : {"[}", "{]", "{\"a\"}", "{\"a\":}", "{1:2}", "[1,]", "[,1]", "[1]]", "1 2",
                         "truefalse", "-", "1.", "\"\\x\"", "[\"\xc3\", x]"}) {
    EXPECT_FALSE(is_json(no)) << no;
  }
}

TEST(JsonText, AStringIsAlwaysUtf8) {
  EXPECT_EQ(json_string("\u00e9\"\n\x01\xff"), "\"\u00e9\\\"\\n\\u0001\ufffd\"");
}

TEST(JsonText, ShowsOnOneLineOrSeveral) {
  const char* text = R"({"a":[1,{}],"b":[],"c":"x"})";
  EXPECT_EQ(show_json(text, {}), R"({"a": [1, {}], "b": [], "c": "x"})");
  EXPECT_EQ(show_json(text, {.indented = true}),
            "{\n  \"a\": [\n    1,\n    {}\n  ],\n  \"b\": [],\n  \"c\": \"x\"\n}");
}

TEST(JsonText, ControlCharactersAreShownEscaped) {
  EXPECT_EQ(show_json("{\"\x7f\": \"a\xc2\x9b\xc3\x9b\xc2\xa0\"}", {}),
            "{\"\\u007f\": \"a\\u009b\xc3\x9b\xc2\xa0\"}");
}

TEST(JsonText, ColoursTellNamesFromStrings) {
  EXPECT_EQ(show_json(R"({"a":"b"})", {.coloured = true}),
            "{\x1b[34m\"a\"\x1b[0m: \x1b[32m\"b\"\x1b[0m}");
}

TEST(JsonText, ExtentEndsBehindTheFirstValue) {
  EXPECT_EQ(json_extent(R"({"}": [1]} x)"), 10u);
  EXPECT_EQ(json_extent(R"("a\"b" x)"), 6u);
  EXPECT_EQ(json_extent("12,"), 2u);
  EXPECT_EQ(json_extent("[1"), 0u);
  EXPECT_EQ(json_extent("\"a\\"), 0u);
}

}  // namespace
}  // namespace ashlar::tools
