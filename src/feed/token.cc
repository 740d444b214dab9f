#include "feed/token.h"

#include <charconv>

#include "base/hex.h"
#include "base/try.h"

namespace ashlar {
namespace {

constexpr std::size_t kEpochDigits = 16;
constexpr char kPointSeparator = '_';

bool parse_whole(std::string_view text, int base, uint64_t* number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), *number, base);
  return error == std::errc() && end == text.end();
}

Status not_a_token() {
  return Status::invalid_argument("this is not a token of a change feed");
}

}  // namespace

std::string token_of(const Position& position) {
  std::string token(kEpochDigits, '0');
  for (std::size_t i = 0; i < kEpochDigits; ++i) {
    token[i] = kHexadecimalDigits[(position.epoch >> (4 * (kEpochDigits - 1 - i))) & 0xf];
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
  return not_a_token();
}

Result<FeedToken> FeedToken::parse(std::string_view text) {
  const std::size_t first = text.find(kPointSeparator);
  ASHLAR_TRY_ASSIGN(const Position position, parse_token(text.substr(0, first)));
  FeedPoint point{position.sequence};
  if (first == std::string_view::npos) return FeedToken{position.epoch, point};
  const std::size_t last = text.rfind(kPointSeparator);
  if (last == first || point.sequence == 0 ||
      !parse_whole(text.substr(first + 1, last - first - 1), 10, &point.operations) ||
      !parse_whole(text.substr(last + 1), 10, &point.offset) || !point.is_inside()) {
    return not_a_token();
  }
  return FeedToken{position.epoch, point};
}

std::string FeedToken::text() const {
  if (!point.is_inside()) return token_of(position());
  return token_of(position()) + kPointSeparator + std::to_string(point.operations) +
         kPointSeparator + std::to_string(point.offset);
}

}  // namespace ashlar
