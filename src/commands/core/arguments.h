// Reading a command's arguments. Failures are errors with Redis's texts.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "base/ascii.h"
#include "types/allowance.h"

namespace ashlar::redis {

// The command's name comes first.
using Arguments = std::span<const std::string_view>;

// The parts between spaces, tabs and carriage returns. None is empty.
std::vector<std::string_view> split_words(std::string_view text);

// `error` replaces the usual text, and begins with its code.
Result<int64_t> integer_argument(std::string_view text, std::string_view error = {});
Result<int64_t> integer_argument(std::string_view text, int64_t minimum, int64_t maximum,
                                 std::string_view error = {});
// Zero or more: "ERR value is out of range, must be positive".
Result<int64_t> count_argument(std::string_view text, std::string_view error = {});
Result<double> double_argument(std::string_view text, std::string_view error = {});
Result<int> database_argument(std::string_view text);

// The timeout of a blocking command in milliseconds, from seconds with a fraction, or from whole
// milliseconds. 0 means none.
Result<uint64_t> timeout_in_seconds(std::string_view text);
Result<uint64_t> timeout_in_milliseconds(std::string_view text);

// Redis's glob patterns: * ? [a-z] [^a] and \ to quote. Takes at most the product of the lengths.
bool matches_pattern(std::string_view pattern, std::string_view text, bool ignore_case = false);
// The same for a client's pattern and data of any length: it spends from the allowance as it goes.
Result<bool> matches_pattern(std::string_view pattern, std::string_view text, Allowance& allowance);
// Whether the pattern matches the prefix and ends with a star, and so matches all that follows.
bool matches_all_with_prefix(std::string_view pattern, std::string_view prefix);

// The arguments of SCAN, HSCAN, SSCAN and ZSCAN.
struct ScanArguments {
  uint64_t cursor = 0;
  std::string_view pattern = "*";
  uint64_t count = 10;
  std::string_view type;  // empty: any

  Result<bool> matches(std::string_view name, Allowance& allowance) const {
    return pattern == "*" ? true : matches_pattern(pattern, name, allowance);
  }
};
Result<uint64_t> cursor_argument(std::string_view text);
// `arguments` begins with the cursor.
Result<ScanArguments> scan_arguments(Arguments arguments, bool allows_type);

// From a generator of the calling thread. Not for secrets.
uint64_t random_number();

}  // namespace ashlar::redis
