// The messages between a primary and a replica; FORMAT.md has the order and the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/limits.h"
#include "replication/channel.h"
#include "version/history.h"

namespace ashlar::replication {

inline constexpr std::size_t kLargestPayloadBytes = kMaximumCommitBytes + 64;

// The primary's state after the commits that it has sent.
struct Heartbeat {
  std::string encode() const;
  static Result<Heartbeat> decode(std::string_view payload);

  SequenceNumber last = 0;
  uint64_t now_ms = 0;
  bool wants_sync = false;  // a client waits for Ack::durable
};

struct Ack {
  std::string encode() const;
  static Result<Ack> decode(std::string_view payload);

  SequenceNumber applied = 0;
  SequenceNumber durable = 0;
  uint32_t event_classes = 0;  // of the keyspace events that the replica wants
};

// A published message. The views point into the payload.
struct Publication {
  std::string encode() const;
  static Result<Publication> decode(std::string_view payload);

  std::string_view channel;
  std::string_view text;
  bool is_sharded = false;
  // Not 0 for a keyspace event. Then `channel` is the event's name and `text` the key's.
  uint32_t event_class = 0;
  uint8_t database = 0;
};

}  // namespace ashlar::replication
