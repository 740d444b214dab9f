// A Position as text: the epoch in 16 hexadecimal digits, a hyphen, and the sequence in decimal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "version/history.h"

namespace ashlar {

std::string token_of(const Position& position);
// kInvalidArgument if it is malformed.
Result<Position> parse_token(std::string_view token);

// How far a feed has come: to the end of the commit `sequence`, or to a place inside it.
//
// [FEED-4] That place counts the commit's operations as the WAL has them. So it means the same on
//          every replica, and with any prefix, slots or limits.
struct FeedPoint {
  bool is_inside() const { return operations != 0 || offset != 0; }
  // The last commit that it has passed completely.
  SequenceNumber last_whole() const { return is_inside() ? sequence - 1 : sequence; }

  friend bool operator==(const FeedPoint&, const FeedPoint&) = default;

  SequenceNumber sequence = 0;
  uint64_t operations = 0;  // that it has passed
  uint64_t offset = 0;      // in the value of the next operation
};

// Its text is that of its Position. Inside a commit, "_OPERATIONS_OFFSET" follows.
struct FeedToken {
  // kInvalidArgument if it is malformed.
  static Result<FeedToken> parse(std::string_view text);
  std::string text() const;
  Position position() const { return {epoch, point.sequence}; }

  friend bool operator==(const FeedToken&, const FeedToken&) = default;

  uint64_t epoch = 0;
  FeedPoint point;
};

}  // namespace ashlar
