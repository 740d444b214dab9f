#include "commands/core/arguments.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <memory>
#include <optional>
#include <random>
#include <utility>

#include "base/try.h"
#include "commands/core/errors.h"
#include "resp/numbers.h"
#include "types/key.h"

namespace ashlar::redis {
namespace {

// A deadline this far away does not overflow in nanoseconds.
constexpr uint64_t kLongestTimeoutMs = uint64_t{1} << 42;
constexpr std::size_t kComparisonsPerStep = 64;

Status error_or(std::string_view error, std::string_view usual) {
  return command_error(error.empty() ? usual : error);
}

// Matches one character against the element of the pattern at *at, which is not a star, and moves
// past that element.
bool matches_element(std::string_view pattern, std::size_t* at, char c, bool ignore_case) {
  const auto fold = [&](char any) {
    return static_cast<unsigned char>(ignore_case ? to_lower(any) : any);
  };
  std::size_t& i = *at;
  const char first = pattern[i++];
  if (first == '?') return true;
  if (first == '\\' && i < pattern.size()) return fold(pattern[i++]) == fold(c);
  if (first != '[') return fold(first) == fold(c);
  const bool is_negated = i < pattern.size() && pattern[i] == '^';
  if (is_negated) ++i;
  bool is_listed = false;
  for (; i < pattern.size() && pattern[i] != ']'; ++i) {
    if (pattern[i] == '\\' && i + 1 < pattern.size()) {
      is_listed |= fold(pattern[++i]) == fold(c);
    } else if (i + 2 < pattern.size() && pattern[i + 1] == '-') {
      const unsigned char one = fold(pattern[i]);
      const unsigned char other = fold(pattern[i + 2]);
      is_listed |= fold(c) >= std::min(one, other) && fold(c) <= std::max(one, other);
      i += 2;
    } else {
      is_listed |= fold(pattern[i]) == fold(c);
    }
  }
  if (i < pattern.size()) ++i;
  return is_listed != is_negated;
}

// Every element but a star takes one character, so only the last star ever has to take more.
Result<bool> match(std::string_view pattern, std::string_view text, bool ignore_case,
                   Allowance& allowance) {
  std::size_t compared = kComparisonsPerStep;
  std::size_t in_pattern = 0;
  std::size_t in_text = 0;
  std::optional<std::pair<std::size_t, std::size_t>> after_star;
  while (in_text < text.size()) {
    if (compared >= kComparisonsPerStep) {
      ASHLAR_TRY(allowance.spend(std::exchange(compared, 0) / kComparisonsPerStep));
    }
    const std::size_t before = in_pattern;
    ++compared;
    if (in_pattern < pattern.size() && pattern[in_pattern] == '*') {
      if (++in_pattern == pattern.size()) return true;
      after_star = {in_pattern, in_text};
    } else if (in_pattern < pattern.size() &&
               matches_element(pattern, &in_pattern, text[in_text], ignore_case)) {
      compared += in_pattern - before;
      ++in_text;
    } else if (after_star) {
      compared += in_pattern - before;
      in_pattern = after_star->first;
      in_text = ++after_star->second;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == std::string_view::npos;
}

}  // namespace

std::vector<std::string_view> split_words(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r";
  std::vector<std::string_view> words;
  for (std::size_t begin = text.find_first_not_of(kBlanks); begin != std::string_view::npos;) {
    const std::size_t end = text.find_first_of(kBlanks, begin);
    words.push_back(text.substr(begin, end - begin));
    begin = text.find_first_not_of(kBlanks, end);
  }
  return words;
}

Result<int64_t> integer_argument(std::string_view text, std::string_view error) {
  if (const std::optional<int64_t> value = parse_integer(text)) return *value;
  return error_or(error, "ERR value is not an integer or out of range");
}

Result<int64_t> integer_argument(std::string_view text, int64_t minimum, int64_t maximum,
                                 std::string_view error) {
  ASHLAR_TRY_ASSIGN(const int64_t value, integer_argument(text, error));
  if (value >= minimum && value <= maximum) return value;
  return error_or(error, "ERR value is out of range, value must between " +
                             std::to_string(minimum) + " and " + std::to_string(maximum));
}

Result<int64_t> count_argument(std::string_view text, std::string_view error) {
  return integer_argument(text, 0, INT64_MAX,
                          error.empty() ? "ERR value is out of range, must be positive" : error);
}

Result<double> double_argument(std::string_view text, std::string_view error) {
  if (const std::optional<double> value = parse_double(text)) return *value;
  return error_or(error, "ERR value is not a valid float");
}

Result<int> database_argument(std::string_view text) {
  ASHLAR_TRY_ASSIGN(const int64_t number, integer_argument(text, INT32_MIN, INT32_MAX));
  if (number < 0 || number >= kDatabaseCount) return command_error("ERR DB index is out of range");
  return static_cast<int>(number);
}

Result<uint64_t> timeout_in_seconds(std::string_view text) {
  const std::optional<long double> seconds = parse_long_double(text);
  if (!seconds) return command_error("ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0) return command_error("ERR timeout is negative");
  if (ms > INT64_MAX) return command_error("ERR timeout is out of range");
  return std::min(static_cast<uint64_t>(ms), kLongestTimeoutMs);
}

Result<uint64_t> timeout_in_milliseconds(std::string_view text) {
  ASHLAR_TRY_ASSIGN(const int64_t ms,
                    integer_argument(text, "ERR timeout is not an integer or out of range"));
  if (ms < 0) return command_error("ERR timeout is negative");
  return std::min(static_cast<uint64_t>(ms), kLongestTimeoutMs);
}

bool matches_pattern(std::string_view pattern, std::string_view text, bool ignore_case) {
  Allowance unlimited;
  return match(pattern, text, ignore_case, unlimited).value();
}

Result<bool> matches_pattern(std::string_view pattern, std::string_view text,
                             Allowance& allowance) {
  return match(pattern, text, false, allowance);
}

bool matches_all_with_prefix(std::string_view pattern, std::string_view prefix) {
  // A star may also be quoted, or be inside brackets.
  bool ends_with_star = false;
  for (std::size_t at = 0; at < pattern.size();) {
    ends_with_star = pattern[at] == '*';
    matches_element(pattern, &at, '\0', false);
  }
  return ends_with_star && matches_pattern(pattern, prefix);
}

Result<uint64_t> cursor_argument(std::string_view text) {
  // Redis reads it with strtoul(), which takes a sign.
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  uint64_t cursor = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), cursor);
  if (error != std::errc() || stop != std::to_address(text.end()))
    return command_error("ERR invalid cursor");
  return is_negative ? 0 - cursor : cursor;
}

Result<ScanArguments> scan_arguments(Arguments arguments, bool allows_type) {
  ScanArguments scan;
  ASHLAR_TRY_ASSIGN(scan.cursor, cursor_argument(arguments[0]));
  for (std::size_t i = 1; i < arguments.size(); i += 2) {
    if (i + 1 == arguments.size()) return syntax_error();
    if (is_word(arguments[i], "count")) {
      ASHLAR_TRY_ASSIGN(const int64_t count, integer_argument(arguments[i + 1]));
      if (count < 1) return syntax_error();
      scan.count = static_cast<uint64_t>(count);
    } else if (is_word(arguments[i], "match")) {
      scan.pattern = arguments[i + 1];
    } else if (allows_type && is_word(arguments[i], "type")) {
      scan.type = arguments[i + 1];
    } else {
      return syntax_error();
    }
  }
  return scan;
}

uint64_t random_number() {
  thread_local std::mt19937_64 generator(std::random_device{}());
  return generator();
}

}  // namespace ashlar::redis
