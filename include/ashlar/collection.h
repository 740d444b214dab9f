// The content of a hash, list, set or sorted set of ashlar-server; see Database::get_collection().
#pragma once

#include <string>
#include <vector>

#include "ashlar/compiler.h"

namespace ashlar {

struct CollectionValue {
  enum class Type : unsigned char { kHash = 1, kList, kSet, kSortedSet };

  struct Element {
    std::string member;   // a hash's field, a list's element, or a member of a set
    std::string value{};  // in a hash
    double score = 0;     // in a sorted set

    friend bool operator==(const Element&, const Element&) = default;
  };

  Type type = Type::kHash;
  // A list and a sorted set are in their own order; a hash and a set are ordered by `member`.
  std::vector<Element> elements{};

  friend bool operator==(const CollectionValue&, const CollectionValue&) = default;
};

}  // namespace ashlar
