#include "types/bulk_writer.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/key_prefix.h"
#include "base/try.h"
#include "txn/transaction_state.h"
#include "types/group_elements.h"
#include "types/list.h"
#include "types/sorted_set.h"

namespace ashlar::redis {

struct BulkWriter::State {
  // A commit ends at this share of the limit, which leaves space for the next element.
  static constexpr std::size_t kShareOfCommitLimit = 4;

  State(Engine& target, const WriteCompanionSource& companions, TransactionState* enclosing,
        uint64_t first_id)
      : engine(target), indexes(companions), outer(enclosing), ids(first_id) {
    start();
  }

  // The open collection points to the store, so both objects are replaced in place.
  void start() {
    if (outer == nullptr) {
      own.emplace(engine, TransactionOptions{.isolation = Isolation::kSnapshot}, &indexes);
    }
    store = &store_slot.emplace(own ? *own : *outer, ids);
  }

  Status commit() {
    Status status = own ? own->commit() : Status();
    if (status.ok()) committed_keys += pending_keys;
    pending_keys = 0;
    start();
    return status;
  }

  template <typename Change>
  Status write(const Change& change) {
    Status status;
    if (own && own->held_bytes() > own->commit_limit() / kShareOfCommitLimit) status = commit();
    if (status.ok()) status = store->transaction().all_or_nothing(change);
    if (!status.ok()) open = std::monostate();
    return status;
  }

  template <typename Type>
  Status open_as(Collection collection) {
    ASHLAR_TRY_ASSIGN(Type typed, Type::open(std::move(collection)));
    open.emplace<Type>(std::move(typed));
    return {};
  }

  Status add(const Element& element) {
    const std::string& first = element.texts.front();
    if (auto* list = std::get_if<List>(&open)) return list->push(List::kRight, first);
    if (auto* set = std::get_if<SortedSet>(&open)) return set->add(first, element.score).status();
    if (auto* stream = std::get_if<Stream>(&open)) {
      if (element.is_group_record()) return add_group_element(*stream, element);
      const std::vector<std::string_view> fields(element.texts.begin(), element.texts.end());
      return stream->append(element.id, fields);
    }
    const std::string_view value = element.texts.size() > 1 ? element.texts[1] : std::string_view();
    return std::get<Collection>(open).put_member(first, value).status();
  }

  template <typename Type>
  Status save_if(uint64_t* size) {
    Type* const typed = std::get_if<Type>(&open);
    if (typed == nullptr) return {};
    *size = typed->size();
    return typed->save();
  }

  Engine& engine;
  const WriteCompanionSource& indexes;
  TransactionState* const outer;
  CollectionIds ids;
  std::optional<TransactionState> own;
  std::optional<Store> store_slot;
  Store* store = nullptr;
  std::string name;  // of the open collection
  std::variant<std::monostate, Collection, List, SortedSet, Stream> open;
  uint64_t committed_keys = 0;
  uint64_t pending_keys = 0;
};

Result<BulkWriter> BulkWriter::open(Engine& engine, const WriteCompanionSource& indexes,
                                    TransactionState* outer) {
  ASHLAR_TRY_ASSIGN(const uint64_t first_id, first_free_collection_id(engine));
  return BulkWriter(std::make_unique<State>(engine, indexes, outer, first_id));
}

BulkWriter::BulkWriter(std::unique_ptr<State> state) : state_(std::move(state)) {}
BulkWriter::BulkWriter(BulkWriter&&) noexcept = default;
BulkWriter::~BulkWriter() = default;

Status BulkWriter::put_string(Key key, std::string_view value, uint64_t expires_at_ms) {
  ASHLAR_TRY(state_->write([&] { return state_->store->put_string(key, value, expires_at_ms); }));
  ++state_->pending_keys;
  return {};
}

Result<bool> BulkWriter::try_format(uint64_t version) {
  return state_->store->try_format(version);
}

Status BulkWriter::erase(Key key) {
  return state_->write([&] { return state_->store->erase(key); });
}

Status BulkWriter::remove_prefix(std::string_view prefix) {
  return state_->write([&] { return state_->store->remove_range(prefix, end_of_prefix(prefix)); });
}

Status BulkWriter::begin(Key key, KeyType type, uint64_t expires_at_ms) {
  State& state = *state_;
  state.open = std::monostate();
  state.name = key.name;
  ASHLAR_TRY_ASSIGN(Collection collection,
                    Collection::replace(*state.store, {key.database, state.name}, type));
  collection.set_expires_at_ms(expires_at_ms);
  if (type == KeyType::kList) return state.open_as<List>(std::move(collection));
  if (type == KeyType::kSortedSet) return state.open_as<SortedSet>(std::move(collection));
  if (type == KeyType::kStream) return state.open_as<Stream>(std::move(collection));
  state.open.emplace<Collection>(std::move(collection));
  return {};
}

Status BulkWriter::add(const Element& element) {
  return state_->write([&] { return state_->add(element); });
}

Result<uint64_t> BulkWriter::finish(const std::optional<StreamHistory>& history) {
  State& state = *state_;
  if (auto* stream = std::get_if<Stream>(&state.open); stream != nullptr && history) {
    stream->set_history({std::max(history->last_id, stream->history().last_id),
                         history->max_deleted_id,
                         std::max(history->entries_added, stream->size())});
  }
  uint64_t size = 0;
  const auto save = [&]() -> Status {
    ASHLAR_TRY(state.save_if<Collection>(&size));
    ASHLAR_TRY(state.save_if<List>(&size));
    ASHLAR_TRY(state.save_if<SortedSet>(&size));
    return state.save_if<Stream>(&size);
  };
  ASHLAR_TRY(state.write(save));
  state.open = std::monostate();
  ++state.pending_keys;
  return size;
}

Status BulkWriter::commit() {
  Status status = state_->commit();
  if (!status.ok()) state_->open = std::monostate();
  return status;
}

uint64_t BulkWriter::committed_keys() const {
  return state_->committed_keys;
}

uint64_t BulkWriter::pending_keys() const {
  return state_->pending_keys;
}

}  // namespace ashlar::redis
