// abstract-level's keys and ranges in the engine's terms.
//
// abstract-level has an empty key and the engine has none. It is stored under one reserved key, and
// ranges move it to the front. An order-preserving escape would change the bytes of other keys.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ashlar/batch.h"
#include "js.h"

namespace ashlar::node {

inline constexpr std::string_view kStoredEmptyKey{"\0ashlar:empty-key", 17};

inline std::string_view engine_key(std::string_view key) {
  if (key == kStoredEmptyKey) {
    require(Status::invalid_argument("this key is reserved for storing the empty key"));
  }
  return key.empty() ? kStoredEmptyKey : key;
}

inline std::string engine_key(const Value& key) {
  return std::string(engine_key(Bytes(key).view()));
}

inline bool may_be_pattern(std::string_view key) {
  return key.contains('*') || key.ends_with('%');
}

// The keys in [from, to).
struct Bounds {
  // `end` is undefined if there is no upper bound.
  static Bounds of(const Value& start, const Value& end) {
    if (end.is_undefined()) return {start.bytes(), std::nullopt};
    return {start.bytes(), end.bytes()};
  }

  // Whether they are those of a prefix in which the library may find a wildcard.
  bool is_pattern() const {
    return may_be_pattern(from) &&
           to == from.substr(0, from.size() - 1) + static_cast<char>(from.back() + 1);
  }
  bool is_empty() const { return to && *to <= from; }
  bool contains(std::string_view key) const { return from <= key && (!to || key < *to); }

  // Adds the deletion of all these keys to `batch`.
  void delete_in(Batch* batch) const {
    const auto delete_range = [&](const Bounds& part) {
      if (!part.is_empty()) batch->del_range(part.from, part.to.value_or(""));
    };
    if (contains(kStoredEmptyKey) && !contains("")) {
      delete_range({from, std::string(kStoredEmptyKey)});
      delete_range({std::string(kStoredEmptyKey) + '\0', to});
    } else {
      delete_range(*this);
      // A cluster accepts a range deletion only as a batch's sole write.
      if (contains("") && !contains(kStoredEmptyKey)) batch->del(kStoredEmptyKey);
    }
  }

  std::string from;
  std::optional<std::string> to;
};

}  // namespace ashlar::node
