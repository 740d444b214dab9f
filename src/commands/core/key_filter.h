// The keys that a client may see.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/key_space.h"

namespace ashlar::redis {

// The range of names that can match a pattern, from the literal text that it begins with.
StoredRange names_matching(std::string_view pattern);

// All keys, or those that match one of some glob patterns.
class KeyFilter {
 public:
  KeyFilter() = default;
  explicit KeyFilter(std::vector<std::string> patterns);

  bool shows_all() const { return !patterns_; }
  bool shows(std::string_view name) const;
  // Whether it shows every key that starts with the prefix.
  bool shows_prefix(std::string_view prefix) const;
  // Ascending, disjoint parts of `within` that hold all of its keys that are shown.
  std::vector<StoredRange> ranges(const StoredRange& within) const;

  // For another node.
  std::string encode() const;
  static KeyFilter decode(std::string_view bytes);

 private:
  std::optional<std::vector<std::string>> patterns_;
};

}  // namespace ashlar::redis
