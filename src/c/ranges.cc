// Scans, counts and deletions of key ranges, in a database and in a transaction.
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/cursors.h"

namespace ashlar::c {
namespace {

Result<RangeOptions> range_options(const ashlar_range_options* options,
                                   const ashlar_snapshot* snapshot) {
  const ashlar_range_options given = or_defaults(options);
  return RangeOptions{given.reverse, limit_or_all(given.limit), snapshot_of(snapshot)};
}

// Transaction takes the options as separate arguments.
template <typename Scan, typename... Bounds>
Result<ashlar_cursor*> scan_in(ashlar_txn* txn, Scan scan, const ashlar_range_options* options,
                               const Bounds&... bounds) {
  const ashlar_range_options given = or_defaults(options);
  return new_cursor(
      txn, call(scan, use(txn), bounds..., plain(given.reverse), plain(limit_or_all(given.limit))));
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_range(ashlar_db* db, const ashlar_snapshot* snapshot, const void* from,
                           size_t from_size, const void* to, size_t to_size,
                           const ashlar_range_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(db, snapshot,
                      call(&Database::range, use(db), bytes(from, from_size, "from"),
                           bytes(to, to_size, "to"), range_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_range(ashlar_txn* txn, const void* from, size_t from_size, const void* to,
                               size_t to_size, const ashlar_range_options* options,
                               ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return scan_in(txn, &Transaction::range, options, bytes(from, from_size, "from"),
                   bytes(to, to_size, "to"));
  });
}

ashlar_status ashlar_prefix(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                            size_t prefix_size, const ashlar_range_options* options,
                            ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(db, snapshot,
                      call(&Database::prefix, use(db), bytes(prefix, prefix_size, "prefix"),
                           range_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_prefix(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                const ashlar_range_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return scan_in(txn, &Transaction::prefix, options, bytes(prefix, prefix_size, "prefix"));
  });
}

ashlar_status ashlar_keys(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                          size_t prefix_size, const ashlar_range_options* options,
                          ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return new_cursor(db, snapshot,
                      call(&Database::keys, use(db), bytes(prefix, prefix_size, "prefix"),
                           range_options(options, snapshot)));
  });
}

ashlar_status ashlar_txn_keys(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                              const ashlar_range_options* options, ashlar_cursor** cursor) {
  return produce(cursor, [&] {
    return scan_in(txn, &Transaction::keys, options, bytes(prefix, prefix_size, "prefix"));
  });
}

ashlar_status ashlar_count(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                           size_t prefix_size, uint64_t* count) {
  return produce(count, [&] {
    return call(&Database::count, use(db), bytes(prefix, prefix_size, "prefix"),
                read_options(snapshot));
  });
}

ashlar_status ashlar_txn_count(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                               uint64_t* count) {
  return produce(count, [&] {
    return call(&Transaction::count, use(txn), bytes(prefix, prefix_size, "prefix"));
  });
}

ashlar_status ashlar_delete_range(ashlar_db* db, const void* from, size_t from_size, const void* to,
                                  size_t to_size, const ashlar_write_options* options) {
  return guarded([&] {
    return call(&Database::del_range, use(db), bytes(from, from_size, "from"),
                bytes(to, to_size, "to"), write_options(options));
  });
}

ashlar_status ashlar_txn_delete_range(ashlar_txn* txn, const void* from, size_t from_size,
                                      const void* to, size_t to_size) {
  return guarded([&] {
    return call(&Transaction::del_range, use(txn), bytes(from, from_size, "from"),
                bytes(to, to_size, "to"));
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
