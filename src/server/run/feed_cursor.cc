#include "server/run/feed_cursor.h"

#include <utility>

#include "resp/hash_slot.h"
#include "server/run/router.h"

namespace ashlar::redis {
namespace {

// Nullopt if the text is no ShardToken of this cluster. `end` is the shard's last commit.
Result<std::optional<ShardToken>> read_shard_token(std::string_view text, const ShardSlots& slots,
                                                   SequenceNumber end) {
  std::optional<ShardToken> token = ShardToken::parse(text, slots.cluster);
  if (!token) return token;
  token = token->narrowed_to(slots.first, slots.last);
  if (token && token->point().sequence <= end) return token;
  return Status::invalid_argument(
      "the token is not of this shard's slots, or of commits that it has not received yet");
}

}  // namespace

Result<FeedCursor> FeedCursor::open(const ServerState& server, Shard& shard,
                                    std::optional<std::string_view> token, SequenceNumber now,
                                    ChangeScope scope, PartLimits limits) {
  FeedCursor cursor;
  // This comes first: commits after a split must not be read with the slots from before it.
  cursor.end_ = shard.engine().last_visible();
  std::optional<ShardSlots> slots;
  if (server.router != nullptr) {
    ASHLAR_TRY_ASSIGN(const ShardSlots own, server.router->slots_of(shard));
    ASHLAR_TRY_ASSIGN(cursor.shard_token_, read_shard_token(token.value_or(""), own, cursor.end_));
    scope.shows = [own](std::string_view name) {  // [FEED-2]
      const int slot = hash_slot(name);
      return own.first <= slot && slot <= own.last;
    };
    slots = own;
  }
  FeedPoint after{now};
  if (cursor.shard_token_) {
    after = cursor.shard_token_->point();
  } else if (token) {
    ASHLAR_TRY_ASSIGN(after, point_of_token(shard.engine(), *token));
  }
  if (slots && !cursor.shard_token_)
    cursor.shard_token_.emplace(slots->cluster, slots->first, slots->last, after);
  cursor.reader_ = std::make_unique<ChangeReader>(shard.engine(), after, std::move(scope), limits);
  return cursor;
}

Result<std::optional<ChangeReader::Part>> FeedCursor::peek() {
  if (sequence() >= end_) return std::optional<ChangeReader::Part>();
  return reader_->peek();
}

std::string FeedCursor::token() const {
  return shard_token_ ? shard_token_->text_at(reader_->token().point) : reader_->token().text();
}

}  // namespace ashlar::redis
