// Random values of C's types, and each function with each invalid argument.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "check.h"

enum { VALUES = 200, MAXIMUM_TEXT = 4096 };

static uint64_t state;

static uint64_t next_random(void) {
  uint64_t x = state += UINT64_C(0x9e3779b97f4a7c15);
  x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
  x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
  return x ^ (x >> 31);
}

static size_t below(size_t bound) {
  return (size_t)(next_random() % bound);
}

// --- Bytes -------------------------------------------------------------------------------------

typedef struct {
  char bytes[6];
  size_t size;
} short_key;

static int compare_keys(const void* first, const void* second) {
  const short_key *a = first, *b = second;
  const int order = memcmp(a->bytes, b->bytes, a->size < b->size ? a->size : b->size);
  return order != 0 ? order : (a->size > b->size) - (a->size < b->size);
}

static void bytes_come_back_and_sort_as_memcmp_does(ashlar_db* db) {
  static const char alphabet[] = {0, 1, 'a', 0x7f, (char)0x80, (char)0xff, (char)0xff};
  short_key keys[VALUES];
  for (size_t i = 0; i < VALUES; ++i) {
    short_key* key = &keys[i];
    key->size = 1 + below(sizeof key->bytes);
    for (size_t at = 0; at < key->size; ++at) key->bytes[at] = alphabet[below(sizeof alphabet)];
    OK(ashlar_set(db, key->bytes, key->size, key->bytes, key->size - 1, NULL));
  }
  qsort(keys, VALUES, sizeof *keys, compare_keys);
  ashlar_cursor* cursor;
  ashlar_entry entry;
  OK(ashlar_prefix(db, NULL, NULL, 0, NULL, &cursor));
  for (size_t i = 0; i < VALUES; ++i) {
    const short_key* key = &keys[i];
    if (i > 0 && compare_keys(key - 1, key) == 0) continue;
    OK(ashlar_cursor_next(cursor, &entry));
    CHECK(entry.key_size == key->size && memcmp(entry.key, key->bytes, key->size) == 0);
    CHECK(entry.value_size == key->size - 1 && memcmp(entry.value, key->bytes, key->size - 1) == 0);
  }
  RETURNS(ASHLAR_END, ashlar_cursor_next(cursor, &entry));
  ashlar_cursor_free(cursor);
}

// --- JSON, as printf writes C's values -----------------------------------------------------------

// The writers return whether the text is JSON: printf writes "nan" and "inf" too.
static bool write_number(char* text, size_t size, long double* value) {
  const uint64_t bits = next_random() >> below(64);
  double real;
  switch (below(4)) {
    case 0:
      *value = (long double)bits;
      return snprintf(text, size, "%" PRIu64, bits) > 0;
    case 1:
      *value = (long double)(-(int64_t)(bits >> 1) - 1);
      return snprintf(text, size, "%" PRId64, -(int64_t)(bits >> 1) - 1) > 0;
    default:
      memcpy(&real, &(uint64_t){below(20) == 0 ? UINT64_MAX : next_random()}, sizeof real);
      *value = real;
      snprintf(text, size, "%.16e", real);
      return strchr(text, 'n') == NULL;
  }
}

static void append(char* text, const char* more) {
  const size_t used = strlen(text);
  CHECK(used + strlen(more) < MAXIMUM_TEXT);
  memcpy(text + used, more, strlen(more) + 1);
}

static bool append_value(char* text, int depth) {  // NOLINT(misc-no-recursion): `depth` ends it
  static const char* const words[] = {
      "null", "true", "false", "\"\"", "\"$a.\\u0000\\\"\xc3\xa9\"", "\"\xff\""};
  const size_t kind = below(depth > 0 ? 4 : 2);
  if (kind == 0) {
    const size_t word = below(sizeof words / sizeof *words);
    append(text, words[word]);
    return strchr(words[word], '\xff') == NULL;
  }
  char piece[32];
  if (kind == 1) {
    const bool is_json = write_number(piece, sizeof piece, &(long double){0});
    append(text, piece);
    return is_json;
  }
  bool is_json = true;
  append(text, kind == 2 ? "[" : "{");
  for (size_t i = 0, count = below(4); i < count; ++i) {
    snprintf(piece, sizeof piece, "\"m%zu\":", i);
    append(text, i > 0 ? "," : "");
    append(text, kind == 2 ? "" : piece);
    is_json = append_value(text, depth - 1) && is_json;
  }
  append(text, kind == 2 ? "]" : "}");
  return is_json;
}

static ashlar_status store(ashlar_db* db, const void* key, size_t key_size, const char* json) {
  const ashlar_change changes[] = {{ASHLAR_CHANGE_UPSERT, NULL, NULL},
                                   {ASHLAR_CHANGE_SET, "v", json}};
  return ashlar_update(db, key, key_size, changes, 2, NULL);
}

static void a_value_is_refused_or_comes_back_and_is_found(ashlar_db* db) {
  for (size_t i = 0; i < VALUES; ++i) {
    char value[MAXIMUM_TEXT] = "", filter[MAXIMUM_TEXT] = "{\"v\":{\"$eq\":";
    const ashlar_status expected = append_value(value, 3) ? ASHLAR_OK : ASHLAR_INVALID_ARGUMENT;
    append(filter, value);
    append(filter, "}}");
    uint64_t count;
    char* stored;
    OK(ashlar_delete(db, BYTES("k"), NULL));
    RETURNS(expected, store(db, BYTES("k"), value));
    RETURNS(expected, ashlar_count_where(db, NULL, NULL, 0, filter, NULL, &count));
    if (expected != ASHLAR_OK) {
      EQUALS("", contents(db));
      continue;
    }
    CHECK(count == 1);
    OK(ashlar_get_path(db, NULL, BYTES("k"), "v", &stored));
    EQUALS(value, take(stored));
  }
}

static void numbers_sort_by_value(ashlar_db* db) {
  long double values[VALUES];
  size_t left = 0;
  for (size_t i = 0; i < VALUES; ++i) {
    char text[32];
    if (!write_number(text, sizeof text, &values[i])) continue;
    OK(store(db, &i, sizeof i, text));
    ++left;
  }
  const ashlar_query_options sorted = {.sort = &(ashlar_field){"v", false}, .sort_count = 1};
  ashlar_cursor* cursor;
  ashlar_entry entry;
  OK(ashlar_find(db, NULL, NULL, 0, NULL, &sorted, &cursor));
  for (const long double* previous = NULL; left > 0; --left) {
    size_t i;
    OK(ashlar_cursor_next(cursor, &entry));
    memcpy(&i, entry.key, sizeof i);
    CHECK(previous == NULL || *previous <= values[i]);
    previous = &values[i];
  }
  ashlar_cursor_free(cursor);
}

// --- Invalid arguments -------------------------------------------------------------------------

// A call is made once for each of its arguments that are written EITHER(right, wrong), with that
// one wrong, and then with all of them right.
static int wrong_argument, arguments_seen;

static bool is_wrong(void) {
  return arguments_seen++ == wrong_argument;
}

static void check_outcome(ashlar_db* db, ashlar_status status, int line) {
  const bool had_wrong = wrong_argument < arguments_seen;
  char expectation[64];
  snprintf(expectation, sizeof expectation, "%s of argument %d",
           had_wrong ? "the refusal" : "no refusal", wrong_argument);
  check_true((status == ASHLAR_INVALID_ARGUMENT) == had_wrong, expectation, __FILE__, line);
  if (had_wrong) check_text("k={\"a\":1}", contents(db), __FILE__, line);
}

#define EITHER(right, wrong) (is_wrong() ? (wrong) : (right))
#define GIVEN(pointer) EITHER(pointer, NULL)
#define DB GIVEN(db)
#define TXN GIVEN(txn)
#define KEY GIVEN("k"), 1
#define END GIVEN("l"), 1
#define VALUE GIVEN("{}"), 2
#define TTL EITHER(0, -1)
#define DURABILITY EITHER(0, 3)
#define WRITE (&(ashlar_write_options){DURABILITY, TTL})
#define PATH GIVEN(EITHER("a", "$["))
#define READ_FILTER EITHER("a = 1", "a =")
#define FILTER GIVEN(READ_FILTER)
#define UPDATE GIVEN(EITHER("{\"b\":1}", "{\"$b\":1}"))
#define FIELD GIVEN((&(ashlar_field){PATH, false}))
#define QUERY (&(ashlar_query_options){.after = EITHER(NULL, "?"), .plan = EITHER("scan", "?")})
#define PLANNED (&(ashlar_query_options){.plan = EITHER("scan", "?")})
#define SORTED              \
  (&(ashlar_query_options){ \
      .sort = FIELD, .sort_count = 1, .field_count = 1, .fields = GIVEN((const char*[]){PATH})})
#define GROUPING                                             \
  GIVEN((&(ashlar_grouping){GIVEN((const char*[]){PATH}), 1, \
                            GIVEN((&(ashlar_aggregate){EITHER(1, 5), PATH, NULL})), 1}))
#define CHANGES                                                                           \
  GIVEN(((ashlar_change[]){{EITHER(ASHLAR_CHANGE_SET, 7), PATH, GIVEN(EITHER("2", "x"))}, \
                           {ASHLAR_CHANGE_MERGE, EITHER(NULL, "a"), GIVEN("{}")},         \
                           {ASHLAR_CHANGE_UNSET, PATH, EITHER(NULL, "1")}})),             \
      3
#define TXN_OPTIONS \
  (&(ashlar_txn_options){.isolation = EITHER(0, 2), .durability = DURABILITY, .age_limit_ms = TTL})
#define OPTIONS                          \
  {.memory_budget = EITHER(16 << 20, 1), \
   .durability = DURABILITY,             \
   .compression = EITHER(0, 5),          \
   .lock_wait_ms = TTL,                  \
   .log_archive = EITHER(NULL, ":memory:")}
#define FOLDER(name) GIVEN(EITHER(name, ":memory:"))
#define OUT(field) GIVEN(&out.field)

static struct {
  ashlar_db* db;
  ashlar_txn* txn;
  ashlar_snapshot* snapshot;
  ashlar_cursor* cursor;
  ashlar_batch* batch;
  ashlar_collection* collection;
  ashlar_backup_info* backups;
  char *text, *key;
  uint64_t count;
  int64_t number;
  size_t size;
  bool flag;
} out;

static void release_outputs(void) {
  ashlar_cursor_free(out.cursor);
  ashlar_snapshot_free(out.snapshot);
  ashlar_txn_free(out.txn);
  ashlar_batch_free(out.batch);
  ashlar_free(out.backups);
  ashlar_free(out.text);
  ashlar_free(out.key);
  OK(ashlar_close(out.db));
  memset(&out, 0, sizeof out);
}

// The call may use `txn` and `batch`, which are new each time.
#define EACH(call)                                            \
  wrong_argument = 0;                                         \
  do {                                                        \
    ashlar_txn* txn;                                          \
    ashlar_batch* batch;                                      \
    OK(ashlar_set(db, BYTES("k"), BYTES("{\"a\":1}"), NULL)); \
    OK(ashlar_txn_begin(db, NULL, &txn));                     \
    OK(ashlar_txn_savepoint(txn, "s"));                       \
    OK(ashlar_batch_new(&batch));                             \
    arguments_seen = 0;                                       \
    check_outcome(db, call, __LINE__);                        \
    release_outputs();                                        \
    ashlar_batch_free(batch);                                 \
    ashlar_txn_free(txn);                                     \
  } while (wrong_argument++ < arguments_seen)

// A read and its form in a transaction.
#define EACH_READ(name, ...)                  \
  EACH(ashlar_##name(DB, NULL, __VA_ARGS__)); \
  EACH(ashlar_txn_##name(TXN, __VA_ARGS__))

static ashlar_status do_nothing(void* context, ashlar_txn* txn) {
  (void)context, (void)txn;
  return ASHLAR_OK;
}

// NOLINTBEGIN(readability-function-*): these are tables of calls.
static void each_invalid_argument_of_a_read_is_refused(ashlar_db* db) {
  EACH_READ(get, KEY, OUT(text), NULL);
  EACH_READ(exists, KEY, OUT(flag));
  EACH_READ(ttl, KEY, OUT(number));
  EACH_READ(get_path, KEY, PATH, OUT(text));
  EACH_READ(range, KEY, END, NULL, OUT(cursor));
  EACH_READ(prefix, KEY, NULL, OUT(cursor));
  EACH_READ(keys, KEY, NULL, OUT(cursor));
  EACH_READ(count, KEY, OUT(count));
  EACH_READ(find, KEY, READ_FILTER, QUERY, OUT(cursor));
  EACH_READ(find, KEY, NULL, SORTED, OUT(cursor));
  EACH_READ(count_where, KEY, READ_FILTER, QUERY, OUT(count));
  EACH_READ(distinct, KEY, PATH, READ_FILTER, PLANNED, OUT(cursor));
  EACH_READ(group, KEY, GROUPING, READ_FILTER, PLANNED, OUT(cursor));
  EACH_READ(explain, KEY, READ_FILTER, QUERY, OUT(text));
  EACH(ashlar_get_collection(DB, NULL, KEY, OUT(collection)));
  EACH(ashlar_snapshot_new(DB, OUT(snapshot)));
  EACH(ashlar_indexes(DB, OUT(text)));
  EACH(ashlar_batch_jobs(DB, OUT(text)));
  EACH(ashlar_statistics(DB, OUT(text)));
  EACH(ashlar_is_outdated(DB, OUT(flag)));
  EACH(ashlar_new_id(OUT(text)));
  EACH(ashlar_duplicate_index(OUT(text)));
  EACH(ashlar_words(GIVEN("a"), OUT(text)));
}

static void each_invalid_argument_of_a_write_is_refused(ashlar_db* db) {
  EACH(ashlar_set(DB, KEY, VALUE, WRITE));
  EACH(ashlar_txn_set(TXN, KEY, VALUE, TTL));
  EACH(ashlar_batch_set(GIVEN(batch), KEY, VALUE, TTL));
  EACH(ashlar_delete(DB, KEY, WRITE));
  EACH(ashlar_txn_delete(TXN, KEY));
  EACH(ashlar_batch_delete(GIVEN(batch), KEY));
  EACH(ashlar_delete_range(DB, KEY, GIVEN(EITHER("l", "a")), 1, WRITE));
  EACH(ashlar_txn_delete_range(TXN, KEY, GIVEN(EITHER("l", "a")), 1));
  EACH(ashlar_batch_delete_range(GIVEN(batch), KEY, END));
  EACH(ashlar_txn_increment(TXN, GIVEN("n"), 1, 1, TTL, NULL));
  EACH(ashlar_compare_and_set(DB, KEY, VALUE, VALUE, WRITE, OUT(flag)));
  EACH(ashlar_txn_compare_and_set(TXN, KEY, VALUE, VALUE, TTL, OUT(flag)));
  EACH(ashlar_expire_at(DB, KEY, EITHER(INT64_C(4102444800000), INT64_MAX), WRITE));
  EACH(ashlar_txn_expire_at(TXN, KEY, EITHER(INT64_C(4102444800000), INT64_MAX)));
  EACH(ashlar_persist(DB, KEY, WRITE));
  EACH(ashlar_txn_persist(TXN, KEY));
  EACH(ashlar_write(DB, GIVEN(batch), WRITE));
  EACH(ashlar_txn_write(TXN, GIVEN(batch)));
  EACH(ashlar_update(DB, KEY, CHANGES, WRITE));
  EACH(ashlar_txn_update(TXN, KEY, CHANGES));
  EACH(ashlar_update_where(DB, KEY, FILTER, UPDATE, QUERY, NULL));
  EACH(ashlar_txn_update_where(TXN, KEY, FILTER, UPDATE, QUERY, NULL));
  EACH(ashlar_update_one(DB, KEY, FILTER, UPDATE, QUERY, OUT(key), NULL, OUT(text)));
  EACH(ashlar_txn_update_one(TXN, KEY, FILTER, UPDATE, QUERY, OUT(key), NULL, OUT(text)));
  EACH(ashlar_delete_where(DB, KEY, FILTER, QUERY, NULL));
  EACH(ashlar_txn_delete_where(TXN, KEY, FILTER, QUERY, NULL));
  EACH(ashlar_update_where_in_batches(DB, KEY, FILTER, UPDATE,
                                      &(ashlar_batch_job_options){.job = EITHER("j", "?")}, NULL));
  EACH(ashlar_delete_where_in_batches(DB, KEY, FILTER, NULL, NULL));
  EACH(ashlar_remove_batch_job(DB, GIVEN(EITHER("j", "?"))));
  EACH(ashlar_increment(DB, GIVEN("n"), 1, 1, WRITE, NULL));
}

static void each_invalid_argument_of_the_rest_is_refused(ashlar_db* db) {
  EACH(ashlar_open(FOLDER("other"), &(ashlar_options)OPTIONS, OUT(db)));
  EACH(ashlar_connect(FOLDER("other"),
                      &(ashlar_connect_options){.database = OPTIONS, .timeout_ms = EITHER(0, -2)},
                      OUT(db)));
  EACH(ashlar_memory(
      &(ashlar_memory_options){.size_limit = EITHER(0, 1), .memory_budget = EITHER(0, 1)},
      OUT(db)));
  EACH(ashlar_batch_new(OUT(batch)));
  EACH(ashlar_txn_begin(DB, TXN_OPTIONS, OUT(txn)));
  EACH(ashlar_transact(DB, TXN_OPTIONS, GIVEN(do_nothing), NULL));
  EACH(ashlar_txn_savepoint(TXN, GIVEN("s")));
  EACH(ashlar_txn_rollback_to(TXN, GIVEN("s")));
  EACH(ashlar_txn_commit(TXN));
  EACH(ashlar_txn_rollback(TXN));
  EACH(ashlar_create_index(DB, GIVEN(EITHER("i", "")), KEY, FIELD, EITHER(1, 0),
                           &(ashlar_index_options){.where = READ_FILTER}));
  EACH(ashlar_rebuild_index(DB, GIVEN("i")));
  EACH(ashlar_drop_index(DB, GIVEN("i")));
  EACH(ashlar_sync(DB));
  EACH(ashlar_flush(DB));
  EACH(ashlar_compact(DB));
  EACH(ashlar_verify(DB));
  EACH(ashlar_checkpoint(DB, FOLDER("copy")));
  EACH(ashlar_backup(DB, FOLDER("backups"), NULL));
  EACH(ashlar_list_backups(GIVEN("backups"), OUT(backups), OUT(size)));
  EACH(ashlar_verify_backups(GIVEN("backups")));
  EACH(ashlar_restore_backup(GIVEN("backups"), FOLDER("restored"),
                             &(ashlar_restore_options){.memory_budget = EITHER(0, 1)}, NULL));
}
// NOLINTEND(readability-function-*)

void run_property_tests(void) {
  const char* seed = getenv("ASHLAR_SEED");
  state = seed != NULL ? strtoull(seed, NULL, 10) : (uint64_t)time(NULL);
  fprintf(stderr, "ASHLAR_SEED=%" PRIu64 "\n", state);
  RUN(bytes_come_back_and_sort_as_memcmp_does);
  RUN(a_value_is_refused_or_comes_back_and_is_found);
  RUN(numbers_sort_by_value);
  RUN(each_invalid_argument_of_a_read_is_refused);
  RUN(each_invalid_argument_of_a_write_is_refused);
  RUN(each_invalid_argument_of_the_rest_is_refused);
}
