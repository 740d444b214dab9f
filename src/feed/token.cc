#include "feed/token.h"

#include <charconv>

namespace ashlar {
namespace {

constexpr std::size_t kEpochDigits = 16;

bool parse_whole(std::string_view text, int base, uint64_t* number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), *number, base);
  return error == std::errc() && end == text.end();
}

}  // namespace

std::string token_of(const Position& position) {
  std::string token(kEpochDigits, '0');
  for (std::size_t i = 0; i < kEpochDigits; ++i) {
    token[i] = "0123456789abcdef"[(position.epoch >> (4 * (kEpochDigits - 1 - i))) & 0xf];
  }
  return token + "-" + std::to_string(position.sequence);
}

Result<Position> parse_token(std::string_view token) {
  Position position;
  if (token.size() > kEpochDigits + 1 && token[kEpochDigits] == '-' &&
      parse_whole(token.substr(0, kEpochDigits), 16, &position.epoch) &&
      parse_whole(token.substr(kEpochDigits + 1), 10, &position.sequence)) {
    return position;
  }
  return Status::invalid_argument("this is not a token of a change feed");
}

}  // namespace ashlar
