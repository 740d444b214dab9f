// What commands cause outside the database. It takes effect only once their writes are committed.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace ashlar::redis {

struct Message {
  std::size_t bytes() const {
    return sizeof(Message) + channel.size() + payload.size() + fan_out_bytes;
  }

  std::string channel;
  std::string payload;
  bool is_sharded = false;        // from SPUBLISH
  std::size_t fan_out_bytes = 0;  // what handing it to its subscribers takes
};

struct Effects {
  // Discards all messages but the first `count`.
  void truncate(std::size_t count) {
    for (; messages.size() > count; messages.pop_back()) bytes -= messages.back().bytes();
  }

  std::vector<Message> messages;
  std::size_t bytes = 0;  // of the messages
};

}  // namespace ashlar::redis
