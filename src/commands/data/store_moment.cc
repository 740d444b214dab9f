#include "commands/data/store_moment.h"

#include <memory>
#include <utility>

#include "base/try.h"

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

}  // namespace

QueryMoment query_moment_of(Store& store) {
  if (store.is_local()) return QueryMoment::of(store.transaction());
  QueryMoment moment;
  moment.reads = std::make_unique<BackendMoment>(&store);
  return moment;
}

}  // namespace ashlar::redis
