#include "types/collection_builder.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/try.h"
#include "types/group_elements.h"

namespace ashlar::redis {
namespace {

Status add_field_element(Hash& hash, const Element& field) {
  const uint64_t at_ms = std::min(field.expires_at_ms, kLatestFieldDeadline);
  if (at_ms != 0 && at_ms <= hash.collection().store().now_ms()) return {};
  ASHLAR_TRY(hash.put_member(field.texts.front(), field.texts.back()).status());
  return at_ms == 0 ? Status() : hash.set_deadline(field.texts.front(), at_ms).status();
}

}  // namespace

template <typename Type>
Result<CollectionBuilder> CollectionBuilder::open_as(Collection collection) {
  ASHLAR_TRY_ASSIGN(Type typed, Type::open(std::move(collection)));
  return CollectionBuilder(std::move(typed));
}

Result<CollectionBuilder> CollectionBuilder::begin(Store& store, Key key, KeyType type,
                                                   uint64_t expires_at_ms) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::replace(store, key, type));
  collection.set_expires_at_ms(expires_at_ms);
  if (type == KeyType::kHash) return open_as<Hash>(std::move(collection));
  if (type == KeyType::kList) return open_as<List>(std::move(collection));
  if (type == KeyType::kSortedSet) return open_as<SortedSet>(std::move(collection));
  if (type == KeyType::kStream) return open_as<Stream>(std::move(collection));
  return CollectionBuilder(std::move(collection));
}

Status CollectionBuilder::add(const Element& element) {
  const std::string& first = element.texts.front();
  if (auto* hash = std::get_if<Hash>(&typed_)) return add_field_element(*hash, element);
  if (auto* list = std::get_if<List>(&typed_)) return list->push(List::kRight, first);
  if (auto* set = std::get_if<SortedSet>(&typed_)) return set->add(first, element.score).status();
  if (auto* stream = std::get_if<Stream>(&typed_)) {
    if (element.is_group_record()) return add_group_element(*stream, element);
    const std::vector<std::string_view> fields(element.texts.begin(), element.texts.end());
    return stream->append(element.id, fields);
  }
  return std::get<Collection>(typed_).put_member(first, {}).status();
}

Result<uint64_t> CollectionBuilder::finish(const std::optional<StreamHistory>& history) {
  if (auto* stream = std::get_if<Stream>(&typed_); stream != nullptr && history) {
    stream->set_history(
        {std::max({history->last_id, history->max_deleted_id, stream->history().last_id}),
         history->max_deleted_id, std::max(history->entries_added, stream->size())});
  }
  const auto save = [](auto& typed) -> Result<uint64_t> {
    ASHLAR_TRY(typed.save());
    return typed.size();
  };
  return std::visit(save, typed_);
}

}  // namespace ashlar::redis
