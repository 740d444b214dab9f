// What commands cause outside the database. It takes effect only once their writes are committed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "types/key.h"

namespace ashlar::redis {

// The classes of the setting notify-keyspace-events. Servers exchange these values.
using EventClasses = uint32_t;
enum EventClass : EventClasses {
  kGenericEvent = 1U << 0,
  kStringEvent = 1U << 1,
  kListEvent = 1U << 2,
  kSetEvent = 1U << 3,
  kHashEvent = 1U << 4,
  kSortedSetEvent = 1U << 5,
  kExpiredEvent = 1U << 6,
  kEvictedEvent = 1U << 7,
  kStreamEvent = 1U << 8,
  kDocumentEvent = 1U << 9,  // Redis's class of modules
  kNewKeyEvent = 1U << 10,
  kKeyMissEvent = 1U << 11,
  // Not classes, but the channels on which the setting has them published.
  kKeyspaceChannel = 1U << 12,
  kKeyeventChannel = 1U << 13,
};

struct Message {
  std::size_t bytes() const {
    return sizeof(Message) + channel.size() + payload.size() + fan_out_bytes;
  }

  std::string channel;
  std::string payload;
  bool is_sharded = false;        // from SPUBLISH
  std::size_t fan_out_bytes = 0;  // what handing it to its subscribers takes
  // Not 0 for a keyspace event. Then `channel` is the event's name and `payload` the key's.
  EventClasses event_class = 0;
  int database = 0;
  bool is_for_gateway = false;  // only for the subscribers of a cluster node's gateway port
};

struct Effects {
  [[gnu::noinline]] void add_event(EventClass type, std::string_view event, Key key) {
    messages.push_back({std::string(event), std::string(key.name), false, 0, type, key.database});
    bytes += messages.back().bytes();
  }
  void append(const Effects& other) {
    for (const Message& message : other.messages) {
      messages.push_back(message);
      bytes += message.bytes();
    }
    has_flush = has_flush || other.has_flush;
  }
  // Discards all messages but the first `count`.
  void truncate(std::size_t count) {
    for (; messages.size() > count; messages.pop_back()) bytes -= messages.back().bytes();
  }

  std::vector<Message> messages;
  std::size_t bytes = 0;  // of the messages
  bool has_flush =
      false;  // tracking clients must drop all keys; an undone command may leave it set
};

}  // namespace ashlar::redis
