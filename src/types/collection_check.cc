#include "types/collection_check.h"

#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "txn/transaction_state.h"
#include "types/bulk_writer.h"
#include "types/group_elements.h"
#include "types/hash.h"
#include "types/list.h"
#include "types/server_keys.h"
#include "types/sorted_set.h"
#include "types/string_chunks.h"

namespace ashlar::redis {
namespace collection_check {
namespace {

// The newest commit, for reading.
struct View {
  explicit View(Engine& engine) : transaction(engine, {.read_only = true}) {}

  TransactionState transaction;
  CollectionIds unused_ids{0};
  Store store{transaction, unused_ids};
};

Status check_owner(Store& store, Key key, uint64_t id) {
  std::string owner;
  ASHLAR_TRY_ASSIGN(const bool found, store.read(collection_prefix(kOwnerPrefix, id), &owner));
  if (!found) return Status::corruption("its owner record is missing");
  if (owner == static_cast<char>(key.database) + std::string(key.name)) return {};
  return Status::corruption("its owner record names another key");
}

template <typename Type>
Status check_as(Collection collection) {
  ASHLAR_TRY_ASSIGN(Type typed, Type::open(std::move(collection)));
  return typed.verify();
}

Status check_stream(Collection collection) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(std::move(collection)));
  ASHLAR_TRY(stream.verify());
  return verify_groups(stream);
}

// kCorruption says what is wrong with the key's collection.
Status check_key(Store& store, Key key) {
  Object object;
  ASHLAR_TRY(store.describe(key, &object));
  if (object.is_chunked) {
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(object.value));
    ASHLAR_TRY(check_owner(store, key, head.id));
    return verify_chunks(store, head);
  }
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, key, object));
  if (!collection.is_inline()) ASHLAR_TRY(check_owner(store, key, collection.id()));
  if (object.type == KeyType::kStream) return check_stream(std::move(collection));
  if (collection.size() == 0) return Status::corruption("its size is 0");
  if (object.type == KeyType::kHash) return check_as<Hash>(std::move(collection));
  if (object.type == KeyType::kList) return check_as<List>(std::move(collection));
  if (object.type == KeyType::kSortedSet) return check_as<SortedSet>(std::move(collection));
  return for_each_element(std::move(collection), [](const Element&) { return Status(); }).status();
}

Status for_each_head(Store& store, const std::function<Status(Key key)>& visit) {
  for (int database = 0; database < kDatabaseCount; ++database) {
    for (const StoredRange& range : stored_ranges_of(database, {}, {})) {
      const auto cursor =
          store.new_cursor({.from = range.from, .to = range.to, .keys_only = true, .heads = true});
      for (; cursor->valid(); cursor->next()) {
        ASHLAR_TRY(store.allowance().spend());
        if (!marks_head(TransactionState::expiry_at(*cursor))) continue;
        if (const auto key = key_of_stored(cursor->entry().key)) ASHLAR_TRY(visit(*key));
      }
      ASHLAR_TRY(cursor->status());
    }
  }
  return {};
}

// Appends what handle(key, fault) says about each collection that is not sound.
using HandleFault = std::function<Result<std::string>(Key key, const Status& fault)>;
Status for_each_fault(Store& store, const std::function<bool()>& go_on, const HandleFault& handle,
                      std::vector<std::string>* lines) {
  uint64_t faults = 0;
  ASHLAR_TRY(for_each_head(store, [&](Key key) -> Status {
    if (!go_on()) return Status::aborted("the check of the collections was stopped");
    Status checked = check_key(store, key);
    if (!checked.is(StatusCode::kCorruption)) return checked;
    ASHLAR_TRY_ASSIGN(const std::string text, handle(key, checked));
    if (++faults <= kMaximumCollectionsListed) lines->push_back(key_text(key) + ": " + text);
    return {};
  }));
  if (faults > kMaximumCollectionsListed) {
    lines->push_back(std::to_string(faults - kMaximumCollectionsListed) +
                     " more collections did not agree with their heads");
  }
  return {};
}

Result<std::string> rebuild_string(Store& store, Key key, Object object, const Status& fault,
                                   BulkWriter& writer) {
  ASHLAR_TRY(expand_chunked_head(store, &object.value));
  ASHLAR_TRY(writer.put_string(key, object.value, object.expires_at_ms));
  return std::string(fault.message()) + "; the string was rewritten, with zeros for lost bytes";
}

Result<std::string> rebuild(Store& store, Key key, const Status& fault, BulkWriter& writer) {
  Object object;
  Status described = store.describe(key, &object);
  if (described.ok() && object.is_chunked) {
    described = ChunkedHead::decode(object.value).status();
    if (described.ok()) return rebuild_string(store, key, std::move(object), fault, writer);
  }
  Result<Collection> old = described.ok() ? Collection::open(store, key, object)
                                          : Result<Collection>(std::move(described));
  if (old.status().is(StatusCode::kCorruption)) {
    ASHLAR_TRY(writer.erase(key));
    return std::string("the head of its collection is malformed; the key was deleted");
  }
  ASHLAR_TRY(old.status());
  const uint64_t old_size = old->size();
  ASHLAR_TRY(writer.begin(key, object.type, object.expires_at_ms));
  // salvage_elements() passes over kCorruption, which must not hide a failed write.
  Status written;
  const auto add = [&](const Element& element) {
    if (written.ok()) written = writer.add(element);
    return written;
  };
  ASHLAR_TRY_ASSIGN(const auto history, salvage_elements(std::move(*old), add));
  ASHLAR_TRY(written);
  ASHLAR_TRY_ASSIGN(const uint64_t size, writer.finish(history));
  return "the " + std::string(to_string(object.type)) + " was rebuilt with " +
         std::to_string(size) + " elements; its head counted " + std::to_string(old_size);
}

Status remove_ownerless(Store& store, std::string_view prefix, BulkWriter& writer) {
  const std::string end = end_of_prefix(prefix);
  for (std::string from(prefix); from < end;) {
    const EntryRange rest = store.range(from, end);
    if (rest.begin() == rest.end()) return rest.status();
    const uint64_t id = collection_id_of((*rest.begin()).key);
    ASHLAR_TRY_ASSIGN(const bool owned, store.read(collection_prefix(kOwnerPrefix, id), nullptr));
    if (!owned) ASHLAR_TRY(writer.remove_prefix(collection_prefix(prefix, id)));
    from = end_of_prefix(collection_prefix(prefix, id));
  }
  return {};
}

}  // namespace
}  // namespace collection_check

Status verify_collections(Engine& engine, const std::function<bool()>& go_on,
                          std::vector<std::string>* problems) {
  if (!engine.has_collection_format()) return {};
  collection_check::View view(engine);
  // One collection, or the strings between two, can take minutes to read.
  view.store.allowance() = Allowance::polling(&go_on);
  const auto describe = [](Key, const Status& fault) { return std::string(fault.message()); };
  return collection_check::for_each_fault(view.store, go_on, describe, problems);
}

Status mend_collections(Engine& engine, const WriteCompanionSource& indexes,
                        std::vector<std::string>* notes) {
  using namespace collection_check;
  if (!engine.has_collection_format()) return {};
  View view(engine);
  ASHLAR_TRY_ASSIGN(BulkWriter writer, BulkWriter::open(engine, indexes));
  const auto mend = [&](Key key, const Status& fault) {
    return rebuild(view.store, key, fault, writer);
  };
  ASHLAR_TRY(for_each_fault(view.store, [] { return true; }, mend, notes));
  // A head without an owner record has been rebuilt under another id by now.
  ASHLAR_TRY(remove_ownerless(view.store, kMemberPrefix, writer));
  ASHLAR_TRY(remove_ownerless(view.store, kItemPrefix, writer));
  return writer.commit();
}

}  // namespace ashlar::redis
