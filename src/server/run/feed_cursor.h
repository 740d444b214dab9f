// What one ASH.CHANGES reads: a server's database, or the slots of a cluster's shard.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "feed/change_reader.h"
#include "feed/shard_token.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Ownership: the caller holds a lease of the shard.
// Threads:   one at a time.
class FeedCursor {
 public:
  // Starts after `token`, or without one after the commit `now`. Errors of point_of_token().
  static Result<FeedCursor> open(const ServerState& server, Shard& shard,
                                 std::optional<std::string_view> token, SequenceNumber now,
                                 ChangeScope scope, PartLimits limits);

  // Like ChangeReader::peek(), but it ends with the last commit before open().
  Result<std::optional<ChangeReader::Part>> peek();
  // Reads what peek() has found. Clients get token(), not the ChangeSet's own.
  Result<std::optional<ChangeSet>> next() { return reader_->next(); }
  // For the state after the changes that were returned.
  std::string token() const;
  // The last commit that was returned completely.
  SequenceNumber sequence() const { return reader_->token().point.last_whole(); }

 private:
  std::unique_ptr<ChangeReader> reader_;
  SequenceNumber end_ = 0;
  std::optional<ShardToken> shard_token_;  // nullopt: the tokens are the database's
};

}  // namespace ashlar::redis
