#include "api/collection_calls.h"

#include <algorithm>

#include "api/engine_backend.h"
#include "api/engine_transaction.h"
#include "base/try.h"
#include "types/elements.h"
#include "types/server_keys.h"

namespace ashlar {
namespace {

Result<CollectionValue> read_collection(TransactionState& transaction, std::string_view key) {
  redis::CollectionIds unused_ids(0);
  redis::Store store(transaction, unused_ids);
  redis::Object object;
  ASHLAR_TRY(store.describe({0, key}, &object));
  CollectionValue value;
  ASHLAR_TRY_ASSIGN(value.type, collection_type(key, to_string(object.type)));
  ASHLAR_TRY_ASSIGN(auto collection, redis::Collection::open(store, {0, key}, object));
  const auto add = [&](const redis::Element& element) {
    const std::vector<std::string>& texts = element.texts;
    value.elements.push_back({texts[0], texts.size() > 1 ? texts[1] : "", element.score});
    return Status();
  };
  ASHLAR_TRY(redis::for_each_element(std::move(collection), add).status());
  put_in_order(&value);
  return value;
}

}  // namespace

Result<CollectionValue::Type> collection_type(std::string_view key, std::string_view name) {
  using enum CollectionValue::Type;
  if (name == "hash") return kHash;
  if (name == "list") return kList;
  if (name == "set") return kSet;
  if (name == "zset") return kSortedSet;
  if (name == "none") return Status::no_such_key();
  return Status(StatusCode::kWrongType, redis::key_text({0, key}) + " holds a " +
                                            std::string(name) +
                                            ", not a hash, list, set or sorted set");
}

void put_in_order(CollectionValue* collection) {
  using enum CollectionValue::Type;
  if (collection->type != kHash && collection->type != kSet) return;
  std::ranges::sort(collection->elements, {}, &CollectionValue::Element::member);
}

Result<CollectionValue> api::EngineBackend::get_collection(Bytes key) {
  TransactionState reader(engine_, {.read_only = true, .owner = "get_collection"});
  if (snapshot_ != nullptr) reader.read_at(*snapshot_);
  return read_collection(reader, key);
}

Result<CollectionValue> api::EngineTransaction::get_collection(Bytes key) {
  return read_collection(*state_, key);
}

}  // namespace ashlar
