// Reads replies of the Redis protocol, for a server that is another one's client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "resp/reply.h"

namespace ashlar::redis {

struct ReplyValue {
  enum class Kind : unsigned char {
    kNull,
    kStatus,
    kError,
    kBulk,
    kVerbatim,  // `text` lacks the format
    kDouble,    // in `text`
    kBigNumber,
    kInteger,
    kBoolean,
    kArray,
    kSet,
    kMap,  // keys and values alternate
  };

  // In the reply's own protocol.
  void write_to(Reply& reply) const;
  // The value under that key of a map; null if there is none.
  const ReplyValue* find(std::string_view key) const;

  Kind kind = Kind::kNull;
  int64_t number = 0;
  std::string text;
  std::vector<ReplyValue> items;
};

// Threads: one at a time.
class ReplyParser {
 public:
  // Fills at least one byte, or fails.
  using Source = std::function<Result<std::size_t>(std::span<char> buffer)>;

  explicit ReplyParser(Source source) : source_(std::move(source)) {}

  // After an error the connection is of no more use.
  //   kCorruption  the bytes are not a reply.
  //   kTooLarge    it takes more than `most_bytes` of memory.
  Result<ReplyValue> next(std::size_t most_bytes);

 private:
  Status parse(ReplyValue* value, int depth);
  Status parse_items(ReplyValue* value, int64_t count, int depth);
  Status parse_bulk(ReplyValue* value, int64_t length);
  Status read_line(std::string* line);
  Status fill();
  Status charge(uint64_t bytes);

  const Source source_;
  std::string buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t bytes_left_ = 0;
};

}  // namespace ashlar::redis
