// What commands cause outside the database. It takes effect only once their writes are committed.
#pragma once

#include <string>
#include <vector>

namespace ashlar::redis {

struct Message {
  std::string channel;
  std::string payload;
  bool is_sharded = false;  // from SPUBLISH
};

struct Effects {
  std::vector<Message> messages;
};

}  // namespace ashlar::redis
