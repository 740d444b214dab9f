// Keys, expiry, ranges, batches and snapshots.
#include <stdlib.h>
#include <time.h>

#include "check.h"

static void add_letters(ashlar_db* db) {
  OK(ashlar_set(db, BYTES("a"), BYTES("1"), NULL));
  OK(ashlar_set(db, BYTES("b1"), BYTES("2"), NULL));
  OK(ashlar_set(db, BYTES("b2"), BYTES("3"), NULL));
  OK(ashlar_set(db, BYTES("c"), BYTES("4"), NULL));
}

static void keys_and_values_hold_any_bytes(ashlar_db* db) {
  char* value;
  size_t size;
  bool exists;
  OK(ashlar_set(db, BYTES("\xff\xff\0k"), BYTES("a\0b"), NULL));
  OK(ashlar_get(db, NULL, BYTES("\xff\xff\0k"), &value, &size));
  CHECK(size == 3 && memcmp(value, "a\0b", 4) == 0);
  ashlar_free(value);
  RETURNS(ASHLAR_NOT_FOUND, ashlar_get(db, NULL, BYTES("\xff\xff"), &value, &size));
  CHECK(value == NULL && size == 0);

  OK(ashlar_set(db, BYTES("empty"), NULL, 0, NULL));
  OK(ashlar_get(db, NULL, BYTES("empty"), &value, NULL));
  EQUALS("", take(value));
  OK(ashlar_exists(db, NULL, BYTES("empty"), &exists));
  CHECK(exists);
  OK(ashlar_delete(db, BYTES("empty"), NULL));
  OK(ashlar_exists(db, NULL, BYTES("empty"), &exists));
  CHECK(!exists);
}

static void a_large_value_is_returned_whole(ashlar_db* db) {
  const size_t size = 3 << 20;
  char *written = malloc(size), *value;
  size_t value_size;
  for (size_t i = 0; i < size; ++i) written[i] = (char)(i % 251);
  OK(ashlar_set(db, BYTES("k"), written, size, NULL));
  OK(ashlar_get(db, NULL, BYTES("k"), &value, &value_size));
  CHECK(value_size == size && memcmp(value, written, size) == 0 && value[size] == '\0');
  RETURNS(ASHLAR_TOO_LARGE, ashlar_set(db, written, 65537, BYTES("v"), NULL));
  ashlar_free(value);
  free(written);
}

static void compare_and_set_tells_null_from_empty(ashlar_db* db) {
  bool swapped;
  int64_t sum;
  OK(ashlar_compare_and_set(db, BYTES("k"), BYTES(""), BYTES("x"), NULL, &swapped));
  CHECK(!swapped);
  OK(ashlar_compare_and_set(db, BYTES("k"), NULL, 0, BYTES(""), NULL, &swapped));
  CHECK(swapped);
  EQUALS("k=", contents(db));
  OK(ashlar_compare_and_set(db, BYTES("k"), BYTES(""), NULL, 0, NULL, &swapped));
  EQUALS("", contents(db));
  OK(ashlar_increment(db, BYTES("n"), 5, NULL, NULL));
  OK(ashlar_increment(db, BYTES("n"), -7, NULL, &sum));
  CHECK(sum == -2);
}

static void keys_expire(ashlar_db* db) {
  const ashlar_write_options hour = {.durability = ASHLAR_DURABILITY_DISK, .ttl_ms = 3600000};
  int64_t ttl;
  OK(ashlar_set(db, BYTES("k"), BYTES("v"), &hour));
  OK(ashlar_ttl(db, NULL, BYTES("k"), &ttl));
  CHECK(ttl > 3000000 && ttl <= 3600000);
  OK(ashlar_persist(db, BYTES("k"), NULL));
  OK(ashlar_ttl(db, NULL, BYTES("k"), &ttl));
  CHECK(ttl == ASHLAR_NO_TTL);
  OK(ashlar_expire_at(db, BYTES("k"), ((int64_t)time(NULL) + 7200) * 1000, NULL));
  INVALID(ashlar_expire_at(db, BYTES("k"), INT64_MAX, NULL));
  OK(ashlar_ttl(db, NULL, BYTES("k"), &ttl));
  CHECK(ttl > 3600000 && ttl <= 7200000);
  OK(ashlar_expire_at(db, BYTES("k"), INT64_MIN, NULL));
  RETURNS(ASHLAR_NOT_FOUND, ashlar_ttl(db, NULL, BYTES("k"), &ttl));
}

static void ranges_follow_their_bounds_and_options(ashlar_db* db) {
  const ashlar_range_options last_two = {.reverse = true, .limit = 2};
  ashlar_cursor* cursor;
  uint64_t count;
  add_letters(db);
  OK(ashlar_range(db, NULL, BYTES("a"), BYTES("b2"), NULL, &cursor));
  EQUALS("a=1 b1=2", drain(cursor));
  OK(ashlar_range(db, NULL, BYTES("a"), NULL, 0, &last_two, &cursor));
  EQUALS("c=4 b2=3", drain(cursor));
  OK(ashlar_prefix(db, NULL, BYTES("b"), NULL, &cursor));
  EQUALS("b1=2 b2=3", drain(cursor));
  OK(ashlar_keys(db, NULL, BYTES("b"), &last_two, &cursor));
  EQUALS("b2= b1=", drain(cursor));
  OK(ashlar_count(db, NULL, BYTES("b"), &count));
  CHECK(count == 2);
  OK(ashlar_delete_range(db, BYTES("b"), BYTES("c"), NULL));
  EQUALS("a=1 c=4", contents(db));
}

static void a_batch_is_written_whole_or_not_at_all(ashlar_db* db) {
  ashlar_batch* batch;
  int64_t ttl;
  add_letters(db);
  OK(ashlar_batch_new(&batch));
  OK(ashlar_batch_delete(batch, BYTES("c")));
  INVALID(ashlar_batch_set(batch, BYTES("d"), NULL, 1, 0));
  INVALID(ashlar_batch_delete(batch, BYTES("a")));
  INVALID(ashlar_write(db, batch, NULL));
  EQUALS("a=1 b1=2 b2=3 c=4", contents(db));

  ashlar_batch_clear(batch);
  OK(ashlar_batch_set(batch, BYTES("d"), BYTES("5"), 3600000));
  OK(ashlar_batch_delete(batch, BYTES("a")));
  OK(ashlar_batch_delete_range(batch, BYTES("b"), BYTES("c")));
  CHECK(ashlar_batch_size(batch) == 3);
  OK(ashlar_write(db, batch, NULL));
  EQUALS("c=4 d=5", contents(db));
  OK(ashlar_ttl(db, NULL, BYTES("d"), &ttl));
  CHECK(ttl > 0);
  ashlar_batch_free(batch);
}

static void a_snapshot_keeps_old_values(ashlar_db* db) {
  ashlar_snapshot *before, *after;
  ashlar_cursor* cursor;
  char* value;
  add_letters(db);
  OK(ashlar_snapshot_new(db, &before));
  OK(ashlar_delete_range(db, NULL, 0, BYTES("z"), NULL));
  OK(ashlar_compact(db));
  OK(ashlar_snapshot_new(db, &after));
  CHECK(ashlar_snapshot_sequence(after) == ashlar_snapshot_sequence(before) + 1);
  OK(ashlar_get(db, before, BYTES("a"), &value, NULL));
  EQUALS("1", take(value));
  RETURNS(ASHLAR_NOT_FOUND, ashlar_get(db, after, BYTES("a"), &value, NULL));
  OK(ashlar_prefix(db, before, BYTES("b"), NULL, &cursor));
  ashlar_snapshot_free(before);
  ashlar_snapshot_free(after);
  EQUALS("b1=2 b2=3", drain(cursor));
}

void run_key_tests(void) {
  RUN(keys_and_values_hold_any_bytes);
  RUN(a_large_value_is_returned_whole);
  RUN(compare_and_set_tells_null_from_empty);
  RUN(keys_expire);
  RUN(ranges_follow_their_bounds_and_options);
  RUN(a_batch_is_written_whole_or_not_at_all);
  RUN(a_snapshot_keeps_old_values);
}
