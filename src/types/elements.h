// The content of a collection of any type, apart from how it is stored.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "types/collection.h"
#include "types/stream.h"

namespace ashlar::redis {

// Marks an element of a stream as a record of a consumer group, and no entry.
//
//   kind       texts            id              time_ms    number
//   kGroup     group            last delivered             entries read, or -1
//   kConsumer  group, consumer                  last seen  time of the last delivery, or -1
//   kPending   group, consumer  the entry's     delivered  deliveries
struct GroupRecord {
  enum Kind : unsigned char { kNone, kGroup, kConsumer, kPending };

  Kind kind = kNone;
  int64_t time_ms = 0;
  int64_t number = 0;
};

struct Element {
  bool is_group_record() const { return group.kind != GroupRecord::kNone; }

  // A hash's field and value, a stream entry's fields and values in turn, or else one string.
  std::vector<std::string> texts;
  double score = 0;  // in a sorted set
  StreamId id{};     // in a stream
  GroupRecord group{};
  uint64_t expires_at_ms = 0;  // of a hash's field; 0: never
};

Element group_element(std::string_view group, StreamId last_id, int64_t entries_read);
Element consumer_element(std::string_view group, std::string_view consumer, int64_t seen_ms,
                         int64_t active_ms);
Element pending_element(std::string_view group, std::string_view consumer, StreamId id,
                        int64_t delivered_ms, int64_t deliveries);

using VisitElement = std::function<Status(const Element& element)>;

// Visits the elements in the type's order, if it has one. Returns the history of a stream.
// kCorruption if their number is not the collection's size. Group records follow a stream's
// entries. A hash's expired fields are left out.
Result<std::optional<StreamHistory>> for_each_element(Collection collection,
                                                      const VisitElement& visit);

// Visits what can still be read of a collection that has lost records. The members of a sorted set
// may come twice, and the later score counts. The history of a stream is that of its head.
Result<std::optional<StreamHistory>> salvage_elements(Collection collection,
                                                      const VisitElement& visit);

}  // namespace ashlar::redis
