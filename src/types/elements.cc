#include "types/elements.h"

#include <utility>

#include "base/try.h"
#include "types/group_elements.h"
#include "types/hash.h"
#include "types/list.h"
#include "types/sorted_set.h"

namespace ashlar::redis {
namespace element_walks {
namespace {

using History = std::optional<StreamHistory>;

Status walk_members(Collection& collection, const VisitElement& visit) {
  const EntryRange members = collection.members();
  for (const auto& [name, value] : members) {
    Element element{{std::string(name)}};
    if (collection.type() == KeyType::kSortedSet) {
      ASHLAR_TRY_ASSIGN(element.score, SortedSet::decode_score(value));
    }
    ASHLAR_TRY(visit(element));
  }
  return members.status();
}

// Also visits the expired ones.
Status walk_fields(Collection collection, const VisitElement& visit) {
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(std::move(collection)));
  Element field{.texts = std::vector<std::string>(2)};
  return hash.for_each_stored([&](std::string_view name, std::string_view value, uint64_t at_ms) {
    field.texts[0] = name;
    field.texts[1] = value;
    field.expires_at_ms = at_ms;
    return visit(field);
  });
}

Status walk_list(Collection collection, const VisitElement& visit) {
  ASHLAR_TRY_ASSIGN(List list, List::open(std::move(collection)));
  return list.for_each([&](std::string_view text) -> Result<bool> {
    ASHLAR_TRY(visit({{std::string(text)}}));
    return true;
  });
}

Status walk_item_values(Collection& collection, const VisitElement& visit) {
  const EntryRange items = collection.items({}, {});
  for (const Entry& item : items) ASHLAR_TRY(visit({{std::string(item.value)}}));
  return items.status();
}

Status walk_scores(Collection collection, const VisitElement& visit) {
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(std::move(collection)));
  return set.for_each(
      [&](std::string_view name, double score) { return visit({{std::string(name)}, score}); });
}

// Also visits entries beyond the last id, which an outdated head does not know of.
Status walk_stream(Collection collection, const VisitElement& visit, History* history) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(std::move(collection)));
  *history = stream.history();
  stream.set_history({.last_id = kGreatestStreamId, .max_deleted_id = {}});
  ASHLAR_TRY(stream.for_each([&](StreamId id, Stream::Fields fields) -> Result<bool> {
    ASHLAR_TRY(visit({.texts = {fields.begin(), fields.end()}, .id = id}));
    return true;
  }));
  return for_each_group_element(stream, visit);
}

Status walk(Collection collection, const VisitElement& visit, History* history) {
  switch (collection.type()) {
    case KeyType::kHash:
      return walk_fields(std::move(collection), visit);
    case KeyType::kList:
      return walk_list(std::move(collection), visit);
    case KeyType::kSortedSet:
      return walk_scores(std::move(collection), visit);
    case KeyType::kStream:
      return walk_stream(std::move(collection), visit, history);
    default:
      return walk_members(collection, visit);
  }
}

Status unless_corruption(Status status) {
  return status.is(StatusCode::kCorruption) ? Status() : std::move(status);
}

}  // namespace
}  // namespace element_walks

Element group_element(std::string_view group, StreamId last_id, int64_t entries_read) {
  return {.texts = {std::string(group)},
          .id = last_id,
          .group = {GroupRecord::kGroup, 0, entries_read}};
}

Element consumer_element(std::string_view group, std::string_view consumer, int64_t seen_ms,
                         int64_t active_ms) {
  return {.texts = {std::string(group), std::string(consumer)},
          .group = {GroupRecord::kConsumer, seen_ms, active_ms}};
}

Element pending_element(std::string_view group, std::string_view consumer, StreamId id,
                        int64_t delivered_ms, int64_t deliveries) {
  return {.texts = {std::string(group), std::string(consumer)},
          .id = id,
          .group = {GroupRecord::kPending, delivered_ms, deliveries}};
}

Result<std::optional<StreamHistory>> for_each_element(Collection collection,
                                                      const VisitElement& visit) {
  const uint64_t size = collection.size();
  Store& store = collection.store();
  uint64_t found = 0;
  std::optional<StreamHistory> history;
  const auto count_and_visit = [&](const Element& element) {
    if (!element.is_group_record()) ++found;
    if (element.expires_at_ms == 0 || element.expires_at_ms > store.now_ms()) return visit(element);
    store.note_expiry(element.expires_at_ms);
    return Status();
  };
  ASHLAR_TRY(element_walks::walk(std::move(collection), count_and_visit, &history));
  if (found == size) return history;
  return Status::corruption("its size is " + std::to_string(size) + ", but it has " +
                            std::to_string(found) + " elements");
}

Result<std::optional<StreamHistory>> salvage_elements(Collection collection,
                                                      const VisitElement& visit) {
  using namespace element_walks;
  History history;
  if (collection.type() == KeyType::kList) {
    ASHLAR_TRY(walk_item_values(collection, visit));
    return history;
  }
  // The head may be outdated, so its size and a sorted set's bounds must not limit the walk.
  collection.set_size(INT64_MAX);
  // It may also be older than the deadlines of a hash's fields.
  if (collection.type() == KeyType::kHash) {
    collection.set_metadata(DeadlineSummary{.count = 1}.encode());
  }
  if (collection.type() == KeyType::kSortedSet) {
    collection.set_metadata({});
    ASHLAR_TRY(unless_corruption(walk_scores(collection, visit)));
    ASHLAR_TRY(unless_corruption(walk_members(collection, visit)));
  } else {
    ASHLAR_TRY(unless_corruption(walk(std::move(collection), visit, &history)));
  }
  return history;
}

}  // namespace ashlar::redis
