// What an import could not copy, by reason.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ashlar/status.h"
#include "tools/io/repeated_keys.h"
#include "types/key.h"

namespace ashlar::tools {

// Its memory is bounded. Threads: one.
class LeftOut {
 public:
  // `what` is a plural noun phrase: "keys that the user may not read". A repeat is not counted.
  void add_key(const std::string& what, redis::Key key);
  // For a key that the database refuses with kDuplicate or kTooLarge.
  void add_refused_key(redis::Key key, const Status& problem);
  void add_database(const std::string& what, int database, uint64_t keys);
  // Something other than a whole key, such as a consumer group.
  void add_other(const std::string& what, const std::string& example, uint64_t count = 1);

  uint64_t key_count() const { return key_count_; }
  // One for each reason, with its count and examples.
  std::vector<std::string> lines() const;

 private:
  struct Group {
    uint64_t count = 0;
    std::vector<std::string> examples;
  };

  RepeatedKeys seen_;
  uint64_t key_count_ = 0;
  std::map<std::string, Group> groups_;
};

}  // namespace ashlar::tools
