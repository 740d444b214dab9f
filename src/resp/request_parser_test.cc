#include "resp/request_parser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "resp/numbers.h"
#include "resp/reply.h"

namespace ashlar::redis {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Words = std::vector<std::string>;

struct Parsed {
  std::vector<Words> requests;
  std::string error;
};

// Feeds the text in pieces, each time from a new buffer.
Parsed parse_all(std::string_view text, std::size_t piece, const RequestLimits& limits = {}) {
  Parsed parsed;
  RequestParser parser;
  std::string pending;
  for (std::size_t at = 0; at < text.size(); at += piece) {
    std::string moved = pending;
    pending.swap(moved.append(text.substr(at, piece)));
    std::vector<std::string_view> arguments;
    std::size_t consumed = 0;
    while (parser.parse(pending, limits, &arguments, &consumed) ==
           RequestParser::Outcome::kRequest) {
      if (!arguments.empty()) parsed.requests.emplace_back(arguments.begin(), arguments.end());
      arguments.clear();
      pending.erase(0, consumed);
    }
    EXPECT_TRUE(arguments.empty());
    parsed.error = parser.error();
    if (!parsed.error.empty()) break;
  }
  return parsed;
}

TEST(RequestParser, GivesTheSameRequestsHoweverTheInputIsSplit) {
  const std::string text =
      "*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n*0\r\n*-1\r\n\r\nPING\n*1\r\n$0\r\n\r\n"
      " set \"a\\x41\\n\\\"\" 'it\\'s\\n' x\"y z\"\r\n";
  for (std::size_t piece = 1; piece <= text.size(); ++piece) {
    const Parsed parsed = parse_all(text, piece);
    EXPECT_EQ(parsed.error, "");
    EXPECT_THAT(parsed.requests, ElementsAre(Words{"GET", "a\r\nb"}, Words{"PING"}, Words{""},
                                             Words{"set", "aA\n\"", "it's\\n", "xy z"}));
  }
}

TEST(RequestParser, RefusesMalformedFrames) {
  const std::pair<std::string, std::string> cases[] = {
      {"*x\r\n", "invalid multibulk length"},
      {"*1\n", "invalid multibulk length"},
      {"*" + std::string(30, '1'), "invalid multibulk length"},
      {"*1\r\n+OK\r\n", "expected '$', got '+'"},
      {"*1\r\n$-1\r\n", "invalid bulk length"},
      {"*1\r\n$01\r\n", "invalid bulk length"},
      {"*1\r\n$1\r\nab\r\n", "longer than announced"},
      {"get \"a\n", "unbalanced quotes"},
      {"get \"a\"b\n", "unbalanced quotes"},
      {std::string(70000, 'a'), "too big inline request"}};
  for (const auto& [text, error] : cases) {
    EXPECT_THAT(parse_all(text, 1000).error, HasSubstr(error)) << text.substr(0, 40);
  }
}

TEST(RequestParser, RefusesLengthsOverTheLimitsBeforeTheirBytesArrive) {  // [RESP-2]
  EXPECT_THAT(parse_all("*3000000000\r\n", 99).error, HasSubstr("invalid multibulk length"));
  EXPECT_THAT(parse_all("*1\r\n$4000000000\r\n", 99).error, HasSubstr("invalid bulk length"));
  EXPECT_THAT(parse_all("*2\r\n$5\r\nhello\r\n$9\r\n", 99, {.request_bytes = 20}).error,
              HasSubstr("too big request"));
  EXPECT_THAT(parse_all("*11\r\n", 99, {.is_unauthenticated = true}).error,
              HasSubstr("unauthenticated"));
}

TEST(Reply, KeepsALineOnOneLine) {  // [RESP-1]
  std::string out;
  Reply(&out, Protocol::kResp2).error("ERR a\r\n+OK");
  EXPECT_EQ(out, "-ERR a  +OK\r\n");
}

TEST(Reply, DropsWhatIsOverItsLimitUntilItIsTruncated) {
  std::string out = "+earlier\r\n";
  Reply reply(&out, Protocol::kResp3, 20);
  const std::size_t begin = reply.position();
  reply.bulk(std::string(30, 'x'));
  reply.integer(1);
  EXPECT_TRUE(reply.overflowed());
  reply.truncate(begin);
  reply.real(1.5);
  reply.insert_set(begin, 1);
  EXPECT_EQ(out, "+earlier\r\n~1\r\n,1.5\r\n");
}

TEST(Numbers, FollowRedis) {
  for (const char* text : {"", "-", "-0", "+1", "01", " 1", "1 ", "9223372036854775808"}) {
    EXPECT_FALSE(parse_integer(text)) << text;
  }
  EXPECT_EQ(parse_integer("-9223372036854775808"), INT64_MIN);
  for (const char* text : {"", " 1", "nan", "1e999", "1x"})
    EXPECT_FALSE(parse_double(text)) << text;
  EXPECT_EQ(format_double(0.1), "0.10000000000000001");
  EXPECT_EQ(format_double(-3), "-3");
  EXPECT_EQ(format_long_double(10.5L), "10.5");
}

}  // namespace
}  // namespace ashlar::redis
