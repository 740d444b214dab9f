// Batches.
#include "c/arguments.h"
#include "c/boundary.h"
#include "db/write/commit.h"

namespace ashlar::c {
namespace {

// Runs `add`, and keeps the batch from being written if that fails.
template <typename Add>
ashlar_status add_to(ashlar_batch* batch, const Add& add) {
  const ashlar_status code = guarded([&]() -> Status {
    ASHLAR_TRY(use(batch).status());
    return add();
  });
  if (batch != nullptr && batch->failure == ASHLAR_OK) batch->failure = code;
  return code;
}

Result<std::string_view> valid_key(const void* data, size_t size) {
  ASHLAR_TRY_ASSIGN(const std::string_view key, bytes(data, size, "key"));
  ASHLAR_TRY(check_key(key));
  return key;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_batch_new(ashlar_batch** batch) {
  return produce(batch, [] { return plain(new ashlar_batch); });
}

ashlar_status ashlar_batch_set(ashlar_batch* batch, const void* key, size_t key_size,
                               const void* value, size_t value_size, int64_t ttl_ms) {
  return add_to(batch, [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const auto key_bytes, valid_key(key, key_size));
    ASHLAR_TRY_ASSIGN(const auto value_bytes, bytes(value, value_size, "value"));
    ASHLAR_TRY_ASSIGN(const auto ttl, duration(ttl_ms, "ttl_ms"));
    batch->writes.set(key_bytes, value_bytes, ttl);
    return {};
  });
}

ashlar_status ashlar_batch_delete(ashlar_batch* batch, const void* key, size_t key_size) {
  return add_to(batch, [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const auto key_bytes, valid_key(key, key_size));
    batch->writes.del(key_bytes);
    return {};
  });
}

ashlar_status ashlar_batch_delete_range(ashlar_batch* batch, const void* from, size_t from_size,
                                        const void* to, size_t to_size) {
  return add_to(batch, [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const auto from_bytes, bytes(from, from_size, "from"));
    ASHLAR_TRY_ASSIGN(const auto to_bytes, bytes(to, to_size, "to"));
    batch->writes.del_range(from_bytes, to_bytes);
    return {};
  });
}

size_t ashlar_batch_size(const ashlar_batch* batch) {
  return batch != nullptr ? batch->writes.size() : 0;
}

void ashlar_batch_clear(ashlar_batch* batch) {
  if (batch == nullptr) return;
  batch->writes.clear();
  batch->failure = ASHLAR_OK;
}

void ashlar_batch_free(ashlar_batch* batch) {
  delete batch;
}

ashlar_status ashlar_write(ashlar_db* db, const ashlar_batch* batch,
                           const ashlar_write_options* options) {
  return guarded(
      [&] { return call(&Database::write, use(db), use(batch), write_options(options)); });
}

ashlar_status ashlar_txn_write(ashlar_txn* txn, const ashlar_batch* batch) {
  return guarded([&] {
    return call(&Transaction::write, use(txn), use(batch), plain(std::chrono::milliseconds(0)));
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
