// The head of a collection: the value under its key.
//
//   +------+--------+--------+----------+- - - - - -+- - - - - +
//   | type | size   | id     | metadata | members   | items    |   the last two only if id is 0
//   | 1    | varint | varint | prefixed | prefixed  | the rest |
//   +------+--------+--------+----------+- - - - - -+- - - - - +
//
// "Prefixed" is a varint length and that many bytes. Members and items are sequences of a prefixed
// key and a prefixed value: members in insertion order, items in key order.
//
// Example (a hash with "f" = "v"):
//   01 | 01 | 00 | 00 | 04 01 66 01 76
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "types/key.h"

namespace ashlar::redis {

struct Head {
  KeyType type = KeyType::kNone;
  uint64_t size = 0;
  uint64_t id = 0;  // 0: members and items are inline
  std::string metadata;
  std::string members;
  std::string items;
};

std::string encode_head(const Head& head);
// kCorruption unless the bytes have the structure above.
Status decode_head(std::string_view bytes, Head* head);

}  // namespace ashlar::redis
