// Reads and writes of single keys, in a database and in a transaction.
#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

using std::chrono::milliseconds;
using std::chrono::system_clock;

Result<system_clock::time_point> expiry_time(int64_t unix_ms) {
  constexpr auto kLatest = std::chrono::floor<milliseconds>(system_clock::duration::max());
  if (unix_ms > kLatest.count()) return Status::invalid_argument("unix_ms is after the year 2262");
  return system_clock::time_point(milliseconds(std::max<int64_t>(unix_ms, 0)));
}

Result<int64_t> time_left(const Result<std::optional<milliseconds>>& ttl) {
  if (!ttl.ok()) return ttl.status();
  return ttl->value_or(milliseconds(int{ASHLAR_NO_TTL})).count();
}

Status add_change(const ashlar_change& change, Update* update) {
  const auto& [kind, path, json] = change;
  ASHLAR_TRY(check_constant(kind, ASHLAR_CHANGE_UPSERT, "kind of change"));
  const bool takes_path = kind < ASHLAR_CHANGE_MERGE;
  const bool takes_json = kind != ASHLAR_CHANGE_UNSET && kind != ASHLAR_CHANGE_UPSERT;
  if (takes_path && path == nullptr) return null_argument("the path of a change");
  if (takes_json && json == nullptr) return null_argument("the json of a change");
  if (!takes_path && !optional_text(path).empty() && optional_text(path) != "$")
    return Status::invalid_argument("this kind of change takes no path; give NULL");
  if (!takes_json && !optional_text(json).empty())
    return Status::invalid_argument("this kind of change takes no json; give NULL");
  if (kind == ASHLAR_CHANGE_SET) update->set(path, json);
  if (kind == ASHLAR_CHANGE_UNSET) update->unset(path);
  if (kind == ASHLAR_CHANGE_INCREMENT) update->increment(path, json);
  if (kind == ASHLAR_CHANGE_APPEND) update->append(path, json);
  if (kind == ASHLAR_CHANGE_MERGE) update->merge(json);
  if (kind == ASHLAR_CHANGE_OPERATORS) update->operators(json);
  if (kind == ASHLAR_CHANGE_UPSERT) update->upsert();
  return {};
}

Result<Update> update_of(const ashlar_change* changes, size_t count) {
  ASHLAR_TRY_ASSIGN(const auto given, array(changes, count, "changes"));
  Update update;
  for (const ashlar_change& change : given) ASHLAR_TRY(add_change(change, &update));
  return update;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_set(ashlar_db* db, const void* key, size_t key_size, const void* value,
                         size_t value_size, const ashlar_write_options* options) {
  return guarded([&] {
    return call(&Database::set, use(db), bytes(key, key_size, "key"),
                bytes(value, value_size, "value"), write_options(options));
  });
}

ashlar_status ashlar_txn_set(ashlar_txn* txn, const void* key, size_t key_size, const void* value,
                             size_t value_size, int64_t ttl_ms) {
  return guarded([&] {
    return call(&Transaction::set, use(txn), bytes(key, key_size, "key"),
                bytes(value, value_size, "value"), duration(ttl_ms, "ttl_ms"));
  });
}

ashlar_status ashlar_get(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                         size_t key_size, char** value, size_t* value_size) {
  return produce_bytes(value, value_size, [&] {
    return call(&Database::get_pinned, use(db), bytes(key, key_size, "key"),
                read_options(snapshot));
  });
}

ashlar_status ashlar_txn_get(ashlar_txn* txn, const void* key, size_t key_size, char** value,
                             size_t* value_size) {
  const auto get = [](Transaction* transaction, std::string_view name) {
    return transaction->get(name);
  };
  return produce_bytes(value, value_size,
                       [&] { return call(get, use(txn), bytes(key, key_size, "key")); });
}

ashlar_status ashlar_exists(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                            size_t key_size, bool* exists) {
  return produce(exists, [&] {
    return call(&Database::exists, use(db), bytes(key, key_size, "key"), read_options(snapshot));
  });
}

ashlar_status ashlar_txn_exists(ashlar_txn* txn, const void* key, size_t key_size, bool* exists) {
  return produce(exists,
                 [&] { return call(&Transaction::exists, use(txn), bytes(key, key_size, "key")); });
}

ashlar_status ashlar_delete(ashlar_db* db, const void* key, size_t key_size,
                            const ashlar_write_options* options) {
  return guarded([&] {
    return call(&Database::del, use(db), bytes(key, key_size, "key"), write_options(options));
  });
}

ashlar_status ashlar_txn_delete(ashlar_txn* txn, const void* key, size_t key_size) {
  return guarded([&] { return call(&Transaction::del, use(txn), bytes(key, key_size, "key")); });
}

ashlar_status ashlar_increment(ashlar_db* db, const void* key, size_t key_size, int64_t delta,
                               const ashlar_write_options* options, int64_t* sum) {
  return produce_optional(sum, [&] {
    return call(&Database::increment, use(db), bytes(key, key_size, "key"), plain(delta),
                write_options(options));
  });
}

ashlar_status ashlar_txn_increment(ashlar_txn* txn, const void* key, size_t key_size, int64_t delta,
                                   int64_t ttl_ms, int64_t* sum) {
  return produce_optional(sum, [&] {
    return call(&Transaction::increment, use(txn), bytes(key, key_size, "key"), plain(delta),
                duration(ttl_ms, "ttl_ms"));
  });
}

ashlar_status ashlar_compare_and_set(ashlar_db* db, const void* key, size_t key_size,
                                     const void* expected, size_t expected_size,
                                     const void* desired, size_t desired_size,
                                     const ashlar_write_options* options, bool* swapped) {
  return produce(swapped, [&] {
    return call(&Database::compare_and_set, use(db), bytes(key, key_size, "key"),
                optional_bytes(expected, expected_size, "expected"),
                optional_bytes(desired, desired_size, "desired"), write_options(options));
  });
}

ashlar_status ashlar_txn_compare_and_set(ashlar_txn* txn, const void* key, size_t key_size,
                                         const void* expected, size_t expected_size,
                                         const void* desired, size_t desired_size, int64_t ttl_ms,
                                         bool* swapped) {
  return produce(swapped, [&] {
    return call(&Transaction::compare_and_set, use(txn), bytes(key, key_size, "key"),
                optional_bytes(expected, expected_size, "expected"),
                optional_bytes(desired, desired_size, "desired"), duration(ttl_ms, "ttl_ms"));
  });
}

ashlar_status ashlar_ttl(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                         size_t key_size, int64_t* ttl_ms) {
  return produce(ttl_ms, [&] {
    return time_left(
        call(&Database::ttl, use(db), bytes(key, key_size, "key"), read_options(snapshot)));
  });
}

ashlar_status ashlar_txn_ttl(ashlar_txn* txn, const void* key, size_t key_size, int64_t* ttl_ms) {
  return produce(ttl_ms, [&] {
    return time_left(call(&Transaction::ttl, use(txn), bytes(key, key_size, "key")));
  });
}

ashlar_status ashlar_expire_at(ashlar_db* db, const void* key, size_t key_size, int64_t unix_ms,
                               const ashlar_write_options* options) {
  return guarded([&] {
    return call(&Database::expire, use(db), bytes(key, key_size, "key"), expiry_time(unix_ms),
                write_options(options));
  });
}

ashlar_status ashlar_txn_expire_at(ashlar_txn* txn, const void* key, size_t key_size,
                                   int64_t unix_ms) {
  return guarded([&] {
    return call(&Transaction::expire, use(txn), bytes(key, key_size, "key"), expiry_time(unix_ms));
  });
}

ashlar_status ashlar_persist(ashlar_db* db, const void* key, size_t key_size,
                             const ashlar_write_options* options) {
  return guarded([&] {
    return call(&Database::persist, use(db), bytes(key, key_size, "key"), write_options(options));
  });
}

ashlar_status ashlar_txn_persist(ashlar_txn* txn, const void* key, size_t key_size) {
  return guarded(
      [&] { return call(&Transaction::persist, use(txn), bytes(key, key_size, "key")); });
}

ashlar_status ashlar_get_path(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                              size_t key_size, const char* path, char** json) {
  return produce_bytes(json, nullptr, [&] {
    return call(&Database::get_path, use(db), bytes(key, key_size, "key"), text(path, "path"),
                read_options(snapshot));
  });
}

ashlar_status ashlar_txn_get_path(ashlar_txn* txn, const void* key, size_t key_size,
                                  const char* path, char** json) {
  return produce_bytes(json, nullptr, [&] {
    return call(&Transaction::get_path, use(txn), bytes(key, key_size, "key"), text(path, "path"));
  });
}

ashlar_status ashlar_update(ashlar_db* db, const void* key, size_t key_size,
                            const ashlar_change* changes, size_t change_count,
                            const ashlar_write_options* options) {
  return guarded([&] {
    return call(&Database::update, use(db), bytes(key, key_size, "key"),
                update_of(changes, change_count), write_options(options));
  });
}

ashlar_status ashlar_txn_update(ashlar_txn* txn, const void* key, size_t key_size,
                                const ashlar_change* changes, size_t change_count) {
  return guarded([&] {
    const auto update = [](Transaction* in, auto&&... given) { return in->update(given...); };
    return call(update, use(txn), bytes(key, key_size, "key"), update_of(changes, change_count));
  });
}

ashlar_status ashlar_new_id(char** id) {
  return produce_bytes(id, nullptr, [] { return plain(new_id()); });
}

ashlar_status ashlar_duplicate_index(char** name) {
  return produce_bytes(name, nullptr, [] { return plain(std::string(failed_index())); });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
