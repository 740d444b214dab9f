// The content of a collection of any type, apart from how it is stored.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "types/collection.h"
#include "types/stream.h"

namespace ashlar::redis {

struct Element {
  // A hash's field and value, a stream entry's fields and values in turn, or else one string.
  std::vector<std::string> texts;
  double score = 0;  // in a sorted set
  StreamId id{};     // in a stream
};

using VisitElement = std::function<Status(const Element& element)>;

// Visits the elements in the type's order, if it has one. Returns the history of a stream.
// kCorruption if their number is not the collection's size.
Result<std::optional<StreamHistory>> for_each_element(Collection collection,
                                                      const VisitElement& visit);

// Visits what can still be read of a collection that has lost records. The members of a sorted set
// may come twice, and the later score counts. The history of a stream is that of its head.
Result<std::optional<StreamHistory>> salvage_elements(Collection collection,
                                                      const VisitElement& visit);

}  // namespace ashlar::redis
