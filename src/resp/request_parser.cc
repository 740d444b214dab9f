#include "resp/request_parser.h"

#include <cctype>
#include <charconv>
#include <optional>
#include <utility>

#include "resp/numbers.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumInlineRequestBytes = std::size_t{64} << 10;
// Of a type byte, a 64-bit number and a line end.
constexpr std::size_t kMaximumLengthLineBytes = 24;
constexpr int64_t kUnauthenticatedArguments = 10;
constexpr int64_t kUnauthenticatedArgumentBytes = 16384;

// A line such as "$3\r\n".
struct LengthLine {
  bool is_complete = false;
  std::optional<int64_t> number;  // unset: malformed
  std::size_t bytes = 0;
};

LengthLine read_length_line(std::string_view input) {
  input = input.substr(0, kMaximumLengthLineBytes);
  std::size_t end = 1;
  int64_t number = 0;
  constexpr std::size_t kSafeDigits = 18;
  for (; end < input.size() && end <= kSafeDigits && input[end] >= '0' && input[end] <= '9';
       ++end) {
    number = number * 10 + (input[end] - '0');
  }
  if (end > 1 && input[1] != '0' && input.substr(end, 2) == "\r\n") return {true, number, end + 2};
  end = input.find('\n');
  if (end == std::string_view::npos) return {input.size() == kMaximumLengthLineBytes, {}, 0};
  if (input[end - 1] != '\r') return {true, {}, 0};
  return {true, parse_integer(input.substr(1, end - 2)), end + 1};
}

bool is_blank(char c) {
  return std::isspace(static_cast<unsigned char>(c)) != 0;
}

// The character that a backslash stands for in double quotes. *at is after the backslash.
char unescape(std::string_view line, std::size_t* at) {
  const char c = line[(*at)++];
  if (c == 'x' && *at + 2 <= line.size()) {
    unsigned char byte = 0;
    const char* const digits = &line[*at];
    if (std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      *at += 2;
      return static_cast<char>(byte);
    }
  }
  const std::size_t named = std::string_view("nrtba").find(c);
  return named == std::string_view::npos ? c : "\n\r\t\b\a"[named];
}

// Unquotes the word at *at in place, and moves past it. Nullopt if its quotes are unbalanced.
std::optional<std::string_view> read_word(std::span<char> bytes, std::size_t* at) {
  const std::string_view line(bytes.data(), bytes.size());
  const std::size_t begin = *at;
  std::size_t end = begin;
  char quote = 0;
  while (*at < line.size() && (quote != 0 || !is_blank(line[*at]))) {
    const char c = line[(*at)++];
    const bool escapes = c == '\\' && *at < line.size();
    if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (quote != 0 && c == quote) {
      if (*at < line.size() && !is_blank(line[*at])) return std::nullopt;
      quote = 0;
    } else if (escapes && (quote == '"' || (quote == '\'' && line[*at] == '\''))) {
      bytes[end++] = unescape(line, at);
    } else {
      bytes[end++] = c;
    }
  }
  if (quote != 0) return std::nullopt;
  return line.substr(begin, end - begin);
}

}  // namespace

RequestParser::Outcome RequestParser::fail(std::string_view reason) {
  error_ = "Protocol error: " + std::string(reason);
  return Outcome::kError;
}

RequestParser::Outcome RequestParser::parse(std::span<char> input, const RequestLimits& limits,
                                            std::vector<std::string_view>* arguments,
                                            std::size_t* consumed) {
  if (input.empty()) return Outcome::kIncomplete;
  const std::string_view text(input.data(), input.size());
  if (text[0] == '*' && checked_ != 0) {
    // [RESP-3] Views are taken in one further pass, once the request is complete.
    const Outcome rest = parse_array(text, limits, nullptr);
    if (rest != Outcome::kRequest) return rest;
    checked_ = 0;
  }
  const std::size_t before = arguments->size();
  const Outcome outcome =
      text[0] == '*' ? parse_array(text, limits, arguments) : parse_inline(input, arguments);
  if (outcome == Outcome::kRequest) {
    *consumed = std::exchange(checked_, 0);
  } else {
    arguments->resize(before);
  }
  return outcome;
}

RequestParser::Outcome RequestParser::parse_array(std::string_view input,
                                                  const RequestLimits& limits,
                                                  std::vector<std::string_view>* arguments) {
  if (checked_ == 0) {
    if (const Outcome count = parse_count(input, limits); count != Outcome::kRequest) return count;
  }
  for (; missing_arguments_ > 0; --missing_arguments_) {
    std::string_view bulk;
    if (const Outcome one = parse_bulk(input, limits, &bulk); one != Outcome::kRequest) return one;
    if (arguments != nullptr) arguments->push_back(bulk);
  }
  return Outcome::kRequest;
}

RequestParser::Outcome RequestParser::parse_count(std::string_view input,
                                                  const RequestLimits& limits) {
  const LengthLine line = read_length_line(input);
  if (!line.is_complete) return Outcome::kIncomplete;
  if (!line.number || std::cmp_greater(*line.number, limits.arguments)) {
    return fail("invalid multibulk length");
  }
  if (limits.is_unauthenticated && *line.number > kUnauthenticatedArguments) {
    return fail("unauthenticated multibulk length");
  }
  missing_arguments_ = *line.number < 0 ? 0 : static_cast<std::size_t>(*line.number);
  checked_ = line.bytes;
  return Outcome::kRequest;
}

// [RESP-2]
RequestParser::Outcome RequestParser::parse_bulk(std::string_view input,
                                                 const RequestLimits& limits,
                                                 std::string_view* bulk) {
  input.remove_prefix(checked_);
  if (input.empty()) return Outcome::kIncomplete;
  if (input[0] != '$') return fail(std::string("expected '$', got '") + input[0] + "'");
  const LengthLine line = read_length_line(input);
  if (!line.is_complete) return Outcome::kIncomplete;
  if (!line.number || *line.number < 0) return fail("invalid bulk length");
  const auto length = static_cast<std::size_t>(*line.number);
  if (length > limits.argument_bytes) {
    return fail("invalid bulk length; the limit is " + std::to_string(limits.argument_bytes));
  }
  if (limits.is_unauthenticated && *line.number > kUnauthenticatedArgumentBytes) {
    return fail("unauthenticated bulk length");
  }
  const std::size_t bytes = line.bytes + length + 2;
  if (checked_ + bytes > limits.request_bytes) {
    return fail("too big request; the limit is " + std::to_string(limits.request_bytes));
  }
  if (input.size() < bytes) return Outcome::kIncomplete;
  if (input[bytes - 2] != '\r' || input[bytes - 1] != '\n') {
    return fail("a bulk string is longer than announced");
  }
  *bulk = input.substr(line.bytes, length);
  checked_ += bytes;
  return Outcome::kRequest;
}

RequestParser::Outcome RequestParser::parse_inline(std::span<char> input,
                                                   std::vector<std::string_view>* arguments) {
  const std::string_view text(input.data(), std::min(input.size(), kMaximumInlineRequestBytes));
  const std::size_t end = text.find('\n', checked_);
  if (end == std::string_view::npos) {
    checked_ = text.size();
    return checked_ < kMaximumInlineRequestBytes ? Outcome::kIncomplete
                                                 : fail("too big inline request");
  }
  for (std::size_t at = 0; at < end;) {
    if (is_blank(text[at])) {
      ++at;
      continue;
    }
    const std::optional<std::string_view> word = read_word(input.first(end), &at);
    if (!word) return fail("unbalanced quotes in request");
    arguments->push_back(*word);
  }
  checked_ = end + 1;
  return Outcome::kRequest;
}

}  // namespace ashlar::redis
