// The names and ranges of the tunables, which CONFIG and the program's flags share.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "server/state/settings.h"

namespace ashlar::redis {

// What may follow a number.
enum class Units : unsigned char {
  kNone,
  kBinary,  // "64K", "512MB", "1.5GiB": powers of 1024
  kRedis,   // the same, but K, M, G and T alone are powers of 1000
};

// kInvalidArgument says what was expected, without repeating the text.
Result<int64_t> parse_setting(std::string_view text, Units units, int64_t minimum, int64_t maximum);

struct TunableSpec {
  std::string_view name;
  std::string_view alias;  // an older name in Redis, which only CONFIG knows; may be empty
  std::string_view unit;   // "SIZE": bytes; "yes|no": 1 or 0; otherwise a word for the help
  int64_t minimum;
  int64_t maximum;
  int64_t (*get)(const Tunables& tunables);
  void (*set)(Tunables& tunables, int64_t value);
  std::string_view help;
  // For a value that is not written as a number.
  Result<int64_t> (*from_text)(std::string_view text) = nullptr;
  std::string (*to_text)(int64_t value) = nullptr;

  // `size_units` apply only to a size.
  Result<int64_t> parse(std::string_view text, Units size_units) const;
  std::string text_of(const Tunables& tunables) const;
};

std::span<const TunableSpec> tunable_specs();

}  // namespace ashlar::redis
