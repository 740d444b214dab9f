#include "types/bulk_writer.h"

#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "txn/transaction_state.h"
#include "types/collection_builder.h"
#include "types/function_libraries.h"
#include "types/string_value.h"

namespace ashlar::redis {
namespace {

Status none_is_open() {
  return Status::invalid_argument("the collection was abandoned after an error");
}

}  // namespace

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
    if (!status.ok()) open.reset();
    return status;
  }

  Engine& engine;
  const WriteCompanionSource& indexes;
  TransactionState* const outer;
  CollectionIds ids;
  std::optional<TransactionState> own;
  std::optional<Store> store_slot;
  Store* store = nullptr;
  std::string name;  // of the open collection
  std::optional<CollectionBuilder> open;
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

Status BulkWriter::put_range(Key key, uint64_t offset, std::string_view bytes) {
  return state_->write([&]() -> Status {
    ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(*state_->store, key));
    ASHLAR_TRY(string.write(offset, bytes));
    return string.save();
  });
}

Status BulkWriter::put_library(std::string_view code) {
  return state_->write([&] { return import_library(*state_->store, code); });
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
  state.open.reset();
  state.name = key.name;
  ASHLAR_TRY_ASSIGN(state.open, CollectionBuilder::begin(*state.store, {key.database, state.name},
                                                         type, expires_at_ms));
  return {};
}

Status BulkWriter::add(const Element& element) {
  return state_->write([&] { return state_->open ? state_->open->add(element) : none_is_open(); });
}

Result<uint64_t> BulkWriter::finish(const std::optional<StreamHistory>& history) {
  State& state = *state_;
  uint64_t size = 0;
  ASHLAR_TRY(state.write([&]() -> Status {
    if (!state.open) return none_is_open();
    ASHLAR_TRY_ASSIGN(size, state.open->finish(history));
    return {};
  }));
  state.open.reset();
  ++state.pending_keys;
  return size;
}

Status BulkWriter::commit() {
  Status status = state_->commit();
  if (!status.ok()) state_->open.reset();
  return status;
}

uint64_t BulkWriter::committed_keys() const {
  return state_->committed_keys;
}

uint64_t BulkWriter::pending_keys() const {
  return state_->pending_keys;
}

}  // namespace ashlar::redis
