// The calls that Db, Tx and DbSnapshot of ashlar/ashlar.h share. Each converts its arguments, makes
// the call of the same name in ashlar/database.h, which documents it, and throws that call's error.
//
// T is Json, or any type with a JSON form. A stored value that does not fit T throws
// kInvalidArgument, with its key and path.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/document_arguments.h"
#include "ashlar/rows.h"
#include "ashlar/time.h"

namespace ashlar {

struct PatchOptions {
  // An absent key counts as {}. Otherwise it throws kNotFound.
  argument_internal::Flag upsert = false;
  std::optional<Durability> durability{};
  // For a key that the upsert creates.
  std::chrono::milliseconds ttl{0};
};

namespace document_internal {

template <typename T>
std::optional<T> if_found(Result<T> result) {
  if (result.status().is(StatusCode::kNotFound)) return std::nullopt;
  return or_throw(std::move(result));
}

// A read can already show that a transaction will conflict. Other errors of the body pass through.
Status status_of_conflict(const auto& body) {
  try {
    body();
  } catch (const Error& error) {
    if (error.is(StatusCode::kConflict)) return error.status();
    throw;
  }
  return {};
}

// Database and Transaction spell their options differently. These two classes hide that: read(),
// scan() and write() pass a call its target, followed by that target's last arguments.
struct OnDatabase {
  Database& target() const {
    if (database == nullptr) throw Error(Status::invalid_argument("the database is closed"));
    return *database;
  }
  auto read(const auto& call) const { return call(target(), ReadOptions{snapshot.get()}); }
  auto scan(RangeOptions options, const auto& call) const {
    if (snapshot != nullptr) options.snapshot = snapshot.get();
    return call(target(), options);
  }
  auto query(const QueryOptions& options, const auto& call) const {
    if (snapshot == nullptr) return call(target(), options);
    QueryOptions at_snapshot = options;
    at_snapshot.snapshot = snapshot.get();
    return call(target(), at_snapshot);
  }
  auto write(const WriteOptions& options, const auto& call) const {
    return call(target(), options);
  }
  // Runs body(Transaction&) as one atomic step.
  void atomically(std::optional<Durability> durability, const auto& body) const {
    const auto attempt = [&](Transaction& transaction) {
      return status_of_conflict([&] { body(transaction); });
    };
    or_throw(target().transact(attempt, {.durability = durability}));
  }
  std::shared_ptr<PartialReads> partial_reads() const {
    return snapshot == nullptr ? document_internal::partial_reads(target()) : nullptr;
  }

  std::shared_ptr<Database> database;
  std::shared_ptr<const Snapshot> snapshot{};
};

struct OnTransaction {
  Transaction& target() const { return transaction; }
  auto read(const auto& call) const { return call(transaction); }
  auto scan(const RangeOptions& options, const auto& call) const {
    if (options.snapshot != nullptr)
      throw Error(Status::invalid_argument("a range in a transaction takes no snapshot"));
    return call(transaction, options.reverse, options.limit);
  }
  auto query(const QueryOptions& options, const auto& call) const {
    return call(transaction, options);
  }
  auto write(const WriteOptions& options, const auto& call) const {
    transaction.require_durability(options.durability);
    return call(transaction, options.ttl);
  }
  void atomically(std::optional<Durability> durability, const auto& body) const {
    transaction.require_durability(durability);
    body(transaction);
  }
  std::shared_ptr<PartialReads> partial_reads() const {
    return document_internal::partial_reads(transaction);
  }

  std::shared_ptr<Database> database;  // null after its end
  mutable Transaction transaction;
};

template <typename Place>
class Reads {
 public:
  // --- One key ---

  template <typename T = Json>
  std::optional<T> get(Text key) const {
    const auto text =
        if_found(place_.read([&](auto& on, auto... at) { return on.get(key, at...); }));
    return if_stored<T>(key, text);
  }
  // The part of a document at a path such as "address.city"; nullopt if there is none.
  template <typename T = Json>
  std::optional<T> get_path(Text key, Text path) const {
    const auto text =
        if_found(place_.read([&](auto& on, auto... at) { return on.get_path(key, path, at...); }));
    return text ? std::optional<T>(std::in_place, value_of<T>(key, *text)) : std::nullopt;
  }
  std::optional<CollectionValue> get_collection(Text key) const {
    return if_found(
        place_.read([&](auto& on, auto... at) { return on.get_collection(key, at...); }));
  }
  [[nodiscard]] bool exists(Text key) const {
    return or_throw(place_.read([&](auto& on, auto... at) { return on.exists(key, at...); }));
  }
  // nullopt for a key that never expires. It throws kNotFound for an absent one.
  std::optional<std::chrono::milliseconds> ttl(Text key) const {
    return or_throw(place_.read([&](auto& on, auto... at) { return on.ttl(key, at...); }));
  }

  // --- Many keys ---

  // `keys` is any range of texts, or a list in braces.
  template <typename T = Json>
  std::vector<std::optional<T>> get_many(const argument_internal::Keys& keys) const {
    const auto texts = or_throw(
        place_.read([&](auto& on, auto... at) { return on.get_many(keys.views(), at...); }));
    std::vector<std::optional<T>> all;
    all.reserve(texts.size());
    for (const auto& text : texts) all.push_back(if_stored<T>(keys.views()[all.size()], text));
    return all;
  }
  Rows<std::string> keys(Text prefix = {}, const RangeOptions& options = {}) const {
    return {place_.database,
            place_.scan(options, [&](auto& on, auto... how) { return on.keys(prefix, how...); }),
            [](const Entry& entry, const RowContext&) { return std::string(entry.key); }};
  }
  // The keys that begin with `prefix`, and their documents.
  template <typename T = Json>
  Rows<Keyed<T>> prefix(Text prefix, const RangeOptions& options = {}) const {
    return {place_.database, entries(prefix, options), keyed<T>, context<T>(),
            refill<T, Keyed<T>>()};
  }
  template <typename T = Json>
  Rows<T> values(Text prefix = {}, const RangeOptions& options = {}) const {
    return {place_.database, entries(prefix, options), document<T>, context<T>(), refill<T, T>()};
  }
  // The keys in [from, to) and their documents. An empty `to` means no upper bound.
  template <typename T = Json>
  Rows<Keyed<T>> range(Text from, Text to, const RangeOptions& options = {}) const {
    return {place_.database,
            place_.scan(options, [&](auto& on, auto... how) { return on.range(from, to, how...); }),
            keyed<T>, context<T>(), refill<T, Keyed<T>>()};
  }
  uint64_t count(Text prefix = {}) const {
    return or_throw(place_.read([&](auto& on, auto... at) { return on.count(prefix, at...); }));
  }
  uint64_t count_range(Text from, Text to) const {
    return or_throw(
        place_.read([&](auto& on, auto... at) { return on.count_range(from, to, at...); }));
  }

  // --- Queries ---

  // With QueryOptions::keys_only, each value is a T{}.
  template <typename T = Json>
  Rows<Keyed<T>> find(Text prefix, const Filter& filter = {},
                      const QueryOptions& options = {}) const {
    const auto call = [&](auto& on, const auto& how) {
      return on.find(prefix, filter.argument(), how);
    };
    return {place_.database, place_.query(options, call),
            options.keys_only ? key_alone<T> : keyed<T>, context<T>(),
            options.keys_only ? nullptr : refill<T, Keyed<T>>()};
  }
  template <typename T = Json>
  std::optional<Keyed<T>> find_one(Text prefix, const Filter& filter = {},
                                   const QueryOptions& options = {}) const {
    const std::optional<Document> found =
        if_found(place_.query(options, [&](auto& on, const auto& how) {
          return on.find_one(prefix, filter.argument(), how);
        }));
    if (!found) return std::nullopt;
    return (options.keys_only ? key_alone<T> : keyed<T>)({found->key, found->value}, context<T>());
  }
  uint64_t count_where(Text prefix, const Filter& filter = {},
                       const QueryOptions& options = {}) const {
    return or_throw(place_.query(options, [&](auto& on, const auto& how) {
      return on.count_where(prefix, filter.argument(), how);
    }));
  }
  // Each value of the field with its number of documents.
  template <typename T = Json>
  std::vector<std::pair<T, uint64_t>> count_by(Text prefix, Text field, const Filter& filter = {},
                                               const QueryOptions& options = {}) const {
    const std::vector<ValueCount> counts =
        or_throw(place_.query(options, [&](auto& on, const auto& how) {
          return on.count_by(prefix, field, filter.text(), how);
        }));
    std::vector<std::pair<T, uint64_t>> all;
    all.reserve(counts.size());
    for (const ValueCount& each : counts)
      all.emplace_back(value_of<T>(field, each.value), each.count);
    return all;
  }
  template <typename T = Json>
  Rows<T> distinct(Text prefix, Text field, const Filter& filter = {},
                   const QueryOptions& options = {}) const {
    const auto call = [&](auto& on, const auto& how) {
      return on.distinct(prefix, field, filter.text(), how);
    };
    return {place_.database, place_.query(options, call), named<T>, {std::string(field)}};
  }
  template <typename T = Json>
  Rows<T> group(Text prefix, const Grouping& grouping, const Filter& filter = {},
                const QueryOptions& options = {}) const {
    const auto call = [&](auto& on, const auto& how) {
      return on.group(prefix, grouping, filter.text(), how);
    };
    return {place_.database, place_.query(options, call), named<T>, {"a group"}};
  }
  Explanation explain(Text prefix, const Filter& filter = {},
                      const QueryOptions& options = {}) const {
    return or_throw(place_.query(options, [&](auto& on, const auto& how) {
      return on.explain(prefix, filter.text(), how);
    }));
  }

 protected:
  explicit Reads(Place place) : place_(std::move(place)) {}

  template <typename T>
  RowContext context() const {
    return {{}, may_be_partial<T>() ? place_.partial_reads() : nullptr};
  }
  template <typename T>
  static T document(const Entry& entry, const RowContext& context) {
    bool is_partial = false;
    T value = value_of<T>(entry.key, entry.value, &is_partial);
    if (is_partial) note_partial<T>(entry, context);
    return value;
  }
  template <typename T>
  static Keyed<T> keyed(const Entry& entry, const RowContext& context) {
    return {std::string(entry.key), document<T>(entry, context)};
  }

  Place place_;

 private:
  template <typename T>
  std::optional<T> if_stored(std::string_view key, const std::optional<std::string>& text) const {
    if (!text) return std::nullopt;
    return std::optional<T>(std::in_place, document<T>({key, *text}, context<T>()));
  }
  // For Rows. `Row` is T or Keyed<T>.
  template <typename T, typename Row>
  static auto refill() -> void (*)(const Entry&, const RowContext&, Row&) {
    if constexpr (json_internal::Plain<T> && std::is_move_assignable_v<T>) {
      return [](const Entry& entry, const RowContext& context, Row& row) {
        bool is_partial = false;
        if constexpr (std::is_same_v<Row, T>) {
          is_partial = json_internal::read_again(entry.key, entry.value, row);
        } else {
          row.key = entry.key;
          is_partial = json_internal::read_again(entry.key, entry.value, row.value);
        }
        if (is_partial) note_partial<T>(entry, context);
      };
    }
    return nullptr;
  }
  template <typename T>
  static void note_partial(const Entry& entry, const RowContext& context) {
    if (context.partial_reads != nullptr)
      context.partial_reads->emplace(entry.key, partial_type_of<T>());
  }
  template <typename T>
  static Keyed<T> key_alone(const Entry& entry, const RowContext& context) {
    if constexpr (std::is_default_constructible_v<T>) return {std::string(entry.key), T()};
    return keyed<T>(entry, context);
  }
  template <typename T>
  static T named(const Entry& entry, const RowContext& context) {
    return value_of<T>(context.name, entry.value);
  }
  EntryRange entries(Text prefix, const RangeOptions& options) const {
    return place_.scan(options, [&](auto& on, auto... how) { return on.prefix(prefix, how...); });
  }
};

}  // namespace document_internal

// Writes that take effect together, in db.write(batch). See ashlar/batch.h.
class DbBatch {
  using Text = argument_internal::Text;

 public:
  void set(Text key, const document_internal::Value& value, const WriteOptions& options = {}) {
    if (options.durability)
      throw Error(Status::invalid_argument("give the durability of a batch to write()"));
    bytes_.set(key, value.text, options.ttl);
  }
  void del(Text key) { bytes_.del(key); }
  void del_range(Text from, Text to) { bytes_.del_range(from, to); }
  void clear() { bytes_.clear(); }
  bool empty() const { return bytes_.empty(); }
  std::size_t size() const { return bytes_.size(); }
  const Batch& bytes() const { return bytes_; }

 private:
  Batch bytes_;
};

namespace document_internal {

template <typename Place>
class Calls : public Reads<Place> {
 public:
  // If a transaction has read the key into the same struct, the members that the struct lacks stay.
  void set(Text key, const Value& value, const WriteOptions& options = {}) {
    const std::optional<std::string> whole = with_unknown_members(key, value);
    apply(options,
          [&](auto& on, auto how) { return on.set(key, whole ? *whole : value.text, how); });
  }
  // Changes a document atomically with change(T&), and returns the result. It keeps the TTL, and
  // the members that T lacks. After a conflict the function runs again, so it must have no other
  // effects. It throws kNotFound for an absent key.
  template <typename T = Json, typename Function>
  T modify(Text key, Function&& change, const WriteOptions& options = {}) {
    constexpr bool kReturns = std::is_same_v<std::invoke_result_t<Function&, T&>, T>;
    static_assert(kReturns || !std::is_invocable_v<Function&, T&&>,
                  "the function of modify() must take T&, or return the new T");
    if (options.ttl.count() != 0) throw Error(Status::invalid_argument("this call takes no ttl"));
    std::optional<T> value;
    place_.atomically(options.durability, [&](Transaction& transaction) {
      const std::string stored = or_throw(transaction.get(key));
      const std::string before = text_of(value.emplace(value_of<T>(key, stored)));
      if constexpr (kReturns) {
        value.emplace(change(*value));
      } else {
        change(*value);
      }
      const std::string whole = kPartialType<T>.merged(stored, before, text_of(*value));
      if (whole != stored) or_throw(transaction.update(key, Update().set("$", whole)));
    });
    return *std::move(value);  // NOLINT(bugprone-unchecked-optional-access)
  }
  // Stores the value under the prefix and a new_id(), and returns that key.
  std::string add(Text prefix, const Value& value, const WriteOptions& options = {}) {
    return apply(options, [&](auto& on, auto how) { return on.add(prefix, value.text, how); });
  }
  // Stores the value only if the key is new, and returns whether it did.
  bool insert(Text key, const Value& value, const WriteOptions& options = {}) {
    return apply(options, [&](auto& on, auto how) { return on.insert(key, value.text, how); });
  }
  void del(Text key, const WriteOptions& options = {}) {
    apply_without_ttl(options, [&](auto& on, auto... how) { return on.del(key, how...); });
  }
  void del_range(Text from, Text to, const WriteOptions& options = {}) {
    apply_without_ttl(options,
                      [&](auto& on, auto... how) { return on.del_range(from, to, how...); });
  }
  void write(const DbBatch& batch, const WriteOptions& options = {}) {
    apply(options, [&](auto& on, auto how) { return on.write(batch.bytes(), how); });
  }
  int64_t increment(Text key, argument_internal::Integer delta = 1,
                    const WriteOptions& options = {}) {
    return apply(options, [&](auto& on, auto how) { return on.increment(key, delta, how); });
  }
  // Stores `desired` if the key holds `expected`, and returns whether it did. It compares the
  // document as get() would return it, so the order of members does not count. The members that an
  // expected struct lacks do not count either, and stay.
  bool compare_and_set(Text key, const OptionalValue& expected, const OptionalValue& desired,
                       const WriteOptions& options = {}) {
    std::optional<std::string> stored = expected.text(), whole = desired.text();
    const auto swap = [&](auto& on, auto how) {
      return on.compare_and_set(key, stored, whole, how);
    };
    while (!apply(options, swap)) {
      if (!expected.value) return false;
      stored = if_found(place_.target().get(key));
      if (!stored || !expected.is_same(*stored, expected.value->text)) return false;
      if (const PartialType* const type = expected.value->type; type != nullptr && desired.value) {
        const std::string before = type->as_read(key, *stored);
        whole = type == desired.value->type
                    ? type->merged(*stored, before, desired.value->text)
                    : or_throw(rewritten_document(*stored, before, desired.value->text));
      }
    }
    return true;
  }
  // Changes parts of a document atomically, with a merge patch or with operators such as $inc.
  void patch(Text key, const Patch& patch, const PatchOptions& options = {}) {
    Update update;
    update.operators(patch.text).upsert(options.upsert);
    apply({options.durability, options.ttl},
          [&](auto& on, auto how) { return on.update(key, update, how); });
  }

  // Both throw kNotFound for an absent key. A time that has passed deletes the key.
  void expire(Text key, Time at, const WriteOptions& options = {}) {
    apply_without_ttl(options, [&](auto& on, auto... how) { return on.expire(key, at, how...); });
  }
  void expire(Text key, std::chrono::milliseconds after, const WriteOptions& options = {}) {
    expire(key, Time::now() + after, options);
  }
  void persist(Text key, const WriteOptions& options = {}) {
    apply_without_ttl(options, [&](auto& on, auto... how) { return on.persist(key, how...); });
  }

  // Returns the changed document; nullopt if none matches. The change is made even if its result
  // does not fit T.
  template <typename T = Json>
  std::optional<Keyed<T>> update_one(Text prefix, const WriteFilter& filter, const Patch& patch,
                                     const QueryOptions& options = {}) {
    const std::optional<Document> changed =
        if_found(place_.target().update_one(prefix, filter.text(), patch.text, options));
    if (!changed) return std::nullopt;
    return Calls::template keyed<T>({changed->key, changed->value}, this->template context<T>());
  }
  // Both are atomic, and return the number of documents. The filter {} matches all.
  uint64_t update_where(Text prefix, const WriteFilter& filter, const Patch& patch,
                        const QueryOptions& options = {}) {
    return or_throw(place_.target().update_where(prefix, filter.text(), patch.text, options));
  }
  uint64_t delete_where(Text prefix, const WriteFilter& filter, const QueryOptions& options = {}) {
    return or_throw(place_.target().delete_where(prefix, filter.text(), options));
  }

  void savepoint(Text name) { or_throw(place_.target().savepoint(name)); }
  void rollback_to(Text name) { or_throw(place_.target().rollback_to(name)); }

 protected:
  explicit Calls(Place place) : Reads<Place>(std::move(place)) {}
  using Reads<Place>::place_;

 private:
  // Nothing if the value is the whole document.
  std::optional<std::string> with_unknown_members(std::string_view key, const Value& value) {
    const auto reads = value.type != nullptr ? place_.partial_reads() : nullptr;
    if (reads == nullptr || reads->empty() || !reads->contains({std::string(key), value.type}))
      return std::nullopt;
    const std::optional<std::string> stored = if_found(place_.target().get(key));
    std::string before;
    try {
      if (stored) before = value.type->as_read(key, *stored);
    } catch (const Error&) {
      return std::nullopt;  // the transaction has since written another kind of document
    }
    return stored.transform(
        [&](auto& text) { return value.type->merged(text, before, value.text); });
  }
  auto apply(const WriteOptions& options, const auto& call) {
    return or_throw(place_.write(options, call));
  }
  // In a Transaction, these calls take no options.
  void apply_without_ttl(const WriteOptions& options, const auto& call) {
    if (options.ttl.count() != 0) throw Error(Status::invalid_argument("this call takes no ttl"));
    apply(options, [&]<typename Target>(Target& on, [[maybe_unused]] auto how) {
      if constexpr (std::is_same_v<Target, Transaction>) {
        return call(on);
      } else {
        return call(on, how);
      }
    });
  }
};

}  // namespace document_internal
}  // namespace ashlar
