// What an import could not copy, by reason.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/status.h"
#include "tools/import/repeated_keys.h"
#include "types/key.h"

namespace ashlar::tools {

// Its memory is bounded. Threads: one.
class LeftOut {
 public:
  // `what` is a plural noun phrase: "keys that the user may not read". A repeat is not counted.
  void add_key(const std::string& what, redis::Key key);
  // For a key that the database refuses with kDuplicate or kTooLarge.
  void add_refused_key(redis::Key key, const Status& problem);
  // For `count` parts of a key that is copied otherwise, such as its consumer groups.
  void add_part(const std::string& what, redis::Key key, uint64_t count = 1);
  // For keys whose names are not known.
  void add_keys(const std::string& what, const std::string& where, uint64_t keys);
  // Something other than a key, such as a function library.
  void add_other(const std::string& what, const std::string& example, uint64_t count = 1);

  // From now on `on_key` is told of each key that is left out, wholly or in part.
  void observe(std::function<void(redis::Key key)> on_key) { on_key_ = std::move(on_key); }
  // Forgets what was added.
  void clear();

  uint64_t key_count() const { return key_count_; }
  // Whether add_part() was called.
  bool has_parts() const { return has_parts_; }
  // One for each reason, with its count and examples.
  std::vector<std::string> lines() const;

 private:
  struct Group {
    uint64_t count = 0;
    std::vector<std::string> examples;
  };

  std::function<void(redis::Key key)> on_key_;
  RepeatedKeys seen_;
  uint64_t key_count_ = 0;
  bool has_parts_ = false;
  std::map<std::string, Group> groups_;
};

}  // namespace ashlar::tools
