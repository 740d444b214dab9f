// Makes a collection of any type from its elements, for RESTORE, import and repair.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "ashlar/result.h"
#include "types/elements.h"
#include "types/hash.h"
#include "types/list.h"
#include "types/sorted_set.h"

namespace ashlar::redis {

// Ownership, threads and errors are as for Collection.
class CollectionBuilder {
 public:
  // The collection replaces the key at finish().
  static Result<CollectionBuilder> begin(Store& store, Key key, KeyType type,
                                         uint64_t expires_at_ms);

  // The element has the texts that its type needs, and the caller has checked the format version
  // that it needs. A hash's field that has expired is left out.
  Status add(const Element& element);
  // Saves it and returns its size. A stream takes over `history`, as far as its entries allow.
  Result<uint64_t> finish(const std::optional<StreamHistory>& history);

 private:
  using Typed = std::variant<Collection, Hash, List, SortedSet, Stream>;

  explicit CollectionBuilder(Typed typed) : typed_(std::move(typed)) {}

  template <typename Type>
  static Result<CollectionBuilder> open_as(Collection collection);

  Typed typed_;
};

}  // namespace ashlar::redis
