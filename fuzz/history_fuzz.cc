// A history and a feed's token from any bytes: refused, or encoded again to the same meaning. A
// history includes the positions that it gives out, also after a new epoch.
#include <algorithm>

#include "base/check.h"
#include "feed/shard_token.h"
#include "feed/token.h"
#include "fuzz.h"
#include "version/history.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar;
  const std::string_view input = fuzz_input(data, size);
  if (const Result<Position> position = parse_token(input); position.ok()) {
    ASHLAR_CHECK(parse_token(token_of(*position)).value() == *position);
  }
  if (const Result<FeedToken> plain = FeedToken::parse(input); plain.ok()) {
    ASHLAR_CHECK(FeedToken::parse(plain->text()).value() == *plain);
    ASHLAR_CHECK(plain->point.last_whole() <= plain->point.sequence);
    ASHLAR_CHECK(plain->point.is_inside() != parse_token(input).ok());
  }
  const std::optional<ShardToken> token = ShardToken::parse(input, 0);
  if (const auto narrowed = token ? token->narrowed_to(100, 200) : std::nullopt) {
    const std::string text = narrowed->text_at({size, size % 3, size % 2});
    const std::optional<ShardToken> again = ShardToken::parse(text, 0);
    ASHLAR_CHECK(again && again->text_at(again->point()) == text);
  }
  Result<History> history = History::decode(input);
  if (!history.ok()) return 0;
  history->begin_epoch(size, size);
  ASHLAR_CHECK(History::decode(history->encode()).value() == *history);
  for (const Epoch& epoch : history->epochs) {
    const Position position = history->position_of(epoch.base + 1);
    const bool is_ambiguous = std::ranges::count(history->epochs, position.epoch, &Epoch::id) > 1;
    ASHLAR_CHECK(is_ambiguous || history->includes(position, UINT64_MAX));
  }
  return 0;
}
