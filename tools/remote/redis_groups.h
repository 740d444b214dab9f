// The commands that recreate the consumer groups of one stream in Redis, which has no ASH.XRESTORE.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "client/connection.h"
#include "types/elements.h"

namespace ashlar::tools::on_server {

// XCLAIM makes only an existing entry pending, but a pending entry may have been deleted or
// trimmed. So the groups are built first, on placeholders, which are trimmed before the real
// entries come. Unlike RESTORE, that works in parts of bounded size. The consumers' idle times
// start again.
//
// Each function appends to `commands`. Threads: one.
class RedisGroups {
 public:
  // Takes the records in the order of redis::for_each_element(). Returns about the bytes it added.
  std::size_t add(const std::string& key, const redis::Element& record,
                  std::vector<client::Words>* commands);
  // Before an entry is added, and before the stream's history is set.
  void end_records(const std::string& key, std::vector<client::Words>* commands);
  // After the history is set. It needs Redis 7.
  void add_counters(const std::string& key, std::vector<client::Words>* commands) const;

 private:
  std::vector<redis::Element> groups_;
  bool has_placeholders_ = false;
};

}  // namespace ashlar::tools::on_server
