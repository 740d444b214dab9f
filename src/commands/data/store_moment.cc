#include "commands/data/store_moment.h"

#include <memory>
#include <utility>

#include "base/try.h"
#include "index/index_keys.h"

namespace ashlar::redis {
namespace {

// The store's local transaction holds no data, but supplies the engine in whose folder large
// results are sorted.
class BackendMoment final : public ReadMoment {
 public:
  explicit BackendMoment(Store* store) : store_(*store) {}

  Status get(std::string_view key, std::string* value) override {
    const std::optional<Key> named = key_of_stored(key);
    Object object;
    if (named) ASHLAR_TRY(store_.load(*named, &object));
    if (object.type != KeyType::kString) return Status::no_such_key();
    if (value != nullptr) *value = std::move(object.value);
    return {};
  }
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) override {
    std::string value;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const Status found = get(keys[i], &value);
      if (!found.is(StatusCode::kNotFound)) ASHLAR_TRY(found);
      const std::string_view view = value;
      visit(i, found.ok() ? &view : nullptr, 0);
    }
    return {};
  }
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override {
    return store_.new_cursor(std::move(bounds));
  }
  SequenceNumber sequence() const override { return 0; }
  Engine& engine() override { return store_.transaction().engine(); }
  bool notes_reads() const override { return true; }
  uint64_t own_changes() const override { return 0; }  // no command writes while its query runs

 private:
  Store& store_;
};

// Leaves out the documents of other slots, and their index entries.
class OwnSlotsMoment final : public ReadMoment {
 public:
  explicit OwnSlotsMoment(Store* store) : store_(*store), all_(store->transaction()) {}

  Status get(std::string_view key, std::string* value) override {
    return store_.own_slots().has_stored(key) ? all_.get(key, value) : Status::no_such_key();
  }
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) override {
    return all_.get_many(keys, [&](std::size_t i, const std::string_view* value, uint64_t expiry) {
      visit(i, store_.own_slots().has_stored(keys[i]) ? value : nullptr, expiry);
    });
  }
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override {
    if (bounds.user_keys || !id_of_entry_key(bounds.from).ok())
      return store_.new_cursor(std::move(bounds));
    const uint64_t limit = std::exchange(bounds.limit, UINT64_MAX);
    const auto shows = [slots = store_.own_slots()](const Entry& entry) {
      const Result<IndexEntry> parts = split_entry(entry.key, entry.value);
      return !parts.ok() || slots.has_stored(parts->key);  // the reader reports damage
    };
    return std::make_unique<FilteredCursor>(all_.new_cursor(std::move(bounds)), limit, shows);
  }
  SequenceNumber sequence() const override { return all_.sequence(); }
  Engine& engine() override { return all_.engine(); }
  bool notes_reads() const override { return all_.notes_reads(); }
  uint64_t own_changes() const override { return all_.own_changes(); }
  TransactionState* recorder() override { return all_.recorder(); }

 private:
  Store& store_;
  TransactionMoment all_;
};

}  // namespace

QueryMoment query_moment_of(Store& store) {
  QueryMoment moment = store.is_local() ? QueryMoment::of(store.transaction()) : QueryMoment();
  if (!store.is_local()) {
    moment.reads = std::make_unique<BackendMoment>(&store);
  } else if (!store.is_whole()) {
    moment.reads = std::make_unique<OwnSlotsMoment>(&store);
  }
  moment.expiring_reads = nullptr;  // a query's limit is only that of its page
  return moment;
}

}  // namespace ashlar::redis
