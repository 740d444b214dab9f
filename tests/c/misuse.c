// Wrong arguments, handles freed in the wrong order, forks and exhausted memory.
#define _XOPEN_SOURCE 700

#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "check.h"

static void null_handles_are_refused_or_ignored(ashlar_db* db) {
  ashlar_snapshot* snapshot;
  ashlar_cursor* cursor;
  ashlar_txn* txn;
  ashlar_entry entry;
  char* text;
  INVALID(ashlar_set(NULL, BYTES("k"), BYTES("v"), NULL));
  EQUALS("db is NULL", ashlar_error_message());
  INVALID(ashlar_get(NULL, NULL, BYTES("k"), &text, NULL));
  INVALID(ashlar_prefix(NULL, NULL, BYTES("k"), NULL, &cursor));
  INVALID(ashlar_find(NULL, NULL, BYTES("k"), NULL, NULL, &cursor));
  INVALID(ashlar_statistics(NULL, &text));
  INVALID(ashlar_snapshot_new(NULL, &snapshot));
  INVALID(ashlar_txn_begin(NULL, NULL, &txn));
  INVALID(ashlar_txn_set(txn, BYTES("k"), BYTES("v"), 0));
  INVALID(ashlar_txn_keys(txn, BYTES("k"), NULL, &cursor));
  INVALID(ashlar_txn_commit(txn));
  INVALID(ashlar_txn_rollback(txn));
  INVALID(ashlar_cursor_next(cursor, &entry));
  INVALID(ashlar_cursor_resume_token(cursor, &text));
  INVALID(ashlar_batch_delete(NULL, BYTES("k")));
  INVALID(ashlar_write(db, NULL, NULL));
  CHECK(ashlar_batch_size(NULL) == 0 && ashlar_snapshot_sequence(snapshot) == 0);
  ashlar_batch_clear(NULL);
  ashlar_batch_free(NULL);
  ashlar_cursor_free(cursor);
  ashlar_snapshot_free(snapshot);
  ashlar_txn_free(txn);
  ashlar_free(text);
  OK(ashlar_close(NULL));
}

static void null_arguments_are_refused(ashlar_db* db) {
  ashlar_db* other;
  ashlar_cursor* cursor;
  ashlar_backup_info* backups;
  OK(ashlar_set(db, BYTES("k"), BYTES("{}"), NULL));
  INVALID(ashlar_open(NULL, NULL, &other));
  INVALID(ashlar_open("other", NULL, NULL));
  INVALID(ashlar_set(db, NULL, 1, BYTES("v"), NULL));
  INVALID(ashlar_set(db, NULL, 0, BYTES("v"), NULL));
  INVALID(ashlar_set(db, BYTES("k"), NULL, 1, NULL));
  INVALID(ashlar_get(db, NULL, BYTES("k"), NULL, NULL));
  INVALID(ashlar_compare_and_set(db, BYTES("k"), BYTES("{}"), NULL, 0, NULL, NULL));
  INVALID(ashlar_delete_range(db, BYTES("a"), NULL, 1, NULL));
  INVALID(ashlar_delete_where(db, NULL, 0, NULL, NULL, NULL));
  INVALID(ashlar_update_where(db, NULL, 0, "", NULL, NULL, NULL));
  INVALID(ashlar_update(db, BYTES("k"), NULL, 1, NULL));
  INVALID(ashlar_update(db, BYTES("k"), &(ashlar_change){ASHLAR_CHANGE_SET, "a", NULL}, 1, NULL));
  INVALID(ashlar_create_index(db, "i", NULL, 0, NULL, 0, NULL));
  INVALID(ashlar_create_index(db, "i", NULL, 0, &(ashlar_field){NULL, false}, 1, NULL));
  INVALID(ashlar_find(db, NULL, NULL, 0, NULL, &(ashlar_query_options){.field_count = 1}, &cursor));
  INVALID(ashlar_group(db, NULL, NULL, 0, NULL, NULL, NULL, &cursor));
  INVALID(ashlar_transact(db, NULL, NULL, NULL));
  INVALID(ashlar_backup(db, NULL, NULL));
  INVALID(ashlar_list_backups(".", &backups, NULL));
  INVALID(ashlar_restore_backup(".", NULL, NULL, NULL));
  EQUALS("k={}", contents(db));
}

static void numbers_out_of_range_are_refused(ashlar_db* db) {
  ashlar_db* other;
  ashlar_txn* txn;
  INVALID(ashlar_open("other", &(ashlar_options){.compression = 5}, &other));
  INVALID(ashlar_open("other", &(ashlar_options){.lock_wait_ms = -1}, &other));
  INVALID(ashlar_set(db, BYTES("k"), BYTES("v"), &(ashlar_write_options){.durability = -1}));
  INVALID(ashlar_set(db, BYTES("k"), BYTES("v"), &(ashlar_write_options){.ttl_ms = -1}));
  INVALID(ashlar_txn_begin(db, &(ashlar_txn_options){.isolation = 2}, &txn));
  INVALID(ashlar_update(db, BYTES("k"), &(ashlar_change){99, "a", "1"}, 1, NULL));
  RETURNS(ASHLAR_TOO_LARGE, ashlar_set(db, BYTES("k"), "v", (size_t)-1, NULL));
  RETURNS(ASHLAR_TOO_LARGE,
          ashlar_create_index(db, "i", NULL, 0, &(ashlar_field){"a", false}, (size_t)-1, NULL));
  EQUALS("unknown status", ashlar_status_name(256));
  EQUALS("", contents(db));
}

static void a_long_message_is_cut(ashlar_db* db) {
  char path[6000] = {0};
  memset(path, 'x', sizeof path - 1);
  CHECK(ashlar_open(path, NULL, &db) != ASHLAR_OK);
  CHECK(strlen(ashlar_error_message()) == 2047);
}

static void a_database_with_handles_stays_open(ashlar_db* db) {
  ashlar_snapshot* snapshot;
  ashlar_cursor* cursor;
  ashlar_txn* txn;
  OK(ashlar_set(db, BYTES("k"), BYTES("v"), NULL));
  OK(ashlar_snapshot_new(db, &snapshot));
  RETURNS(ASHLAR_BUSY, ashlar_close(db));
  OK(ashlar_prefix(db, snapshot, NULL, 0, NULL, &cursor));
  ashlar_snapshot_free(snapshot);
  RETURNS(ASHLAR_BUSY, ashlar_close(db));
  MESSAGE_HAS("cursors: 1, snapshots: 0, transactions: 0");
  EQUALS("k=v", drain(cursor));
  OK(ashlar_txn_begin(db, NULL, &txn));
  RETURNS(ASHLAR_BUSY, ashlar_close(db));
  OK(ashlar_txn_commit(txn));
  ashlar_txn_free(txn);
}

static void a_snapshot_of_another_database_is_refused(ashlar_db* db) {
  ashlar_db* other = open_small("other");
  ashlar_snapshot* snapshot;
  ashlar_cursor* cursor;
  char* value;
  OK(ashlar_snapshot_new(other, &snapshot));
  INVALID(ashlar_get(db, snapshot, BYTES("k"), &value, NULL));
  INVALID(ashlar_prefix(db, snapshot, NULL, 0, NULL, &cursor));
  ashlar_snapshot_free(snapshot);
  OK(ashlar_close(other));
}

static ashlar_status leave_a_cursor(void* cursor, ashlar_txn* txn) {
  ashlar_txn_free(txn);  // has no effect on a transaction that the library owns
  OK(ashlar_txn_set(txn, BYTES("k"), BYTES("{}"), 0));
  return ashlar_txn_find(txn, NULL, 0, NULL, NULL, (ashlar_cursor**)cursor);
}

static void a_cursor_may_outlive_its_transaction(ashlar_db* db) {
  ashlar_cursor* cursor;
  ashlar_txn* txn;
  ashlar_entry entry;
  OK(ashlar_transact(db, NULL, leave_a_cursor, (void*)&cursor));
  INVALID(ashlar_cursor_next(cursor, &entry));
  ashlar_cursor_free(cursor);

  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_set(txn, BYTES("a"), BYTES("new"), 0));
  OK(ashlar_txn_prefix(txn, NULL, 0, NULL, &cursor));
  OK(ashlar_cursor_next(cursor, &entry));
  OK(ashlar_txn_set(txn, entry.key, entry.key_size, BYTES("newer"), 0));
  OK(ashlar_txn_rollback(txn));
  OK(ashlar_txn_rollback(txn));
  INVALID(ashlar_txn_commit(txn));
  ashlar_txn_free(txn);
  CHECK(entry.value_size == 3 && memcmp(entry.value, "new", 3) == 0);
  INVALID(ashlar_cursor_next(cursor, &entry));
  ashlar_cursor_free(cursor);
  EQUALS("k={}", contents(db));
}

static void wait_for_success(pid_t child) {
  int status;
  CHECK(waitpid(child, &status, 0) == child && status == 0);
}

static void a_child_process_cannot_use_inherited_handles(ashlar_db* db) {
  ashlar_cursor* cursor;
  ashlar_txn* txn;
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_set(txn, BYTES("k"), BYTES("v"), 0));
  OK(ashlar_txn_prefix(txn, NULL, 0, NULL, &cursor));
  const pid_t child = fork();
  if (child == 0) {
    ashlar_entry entry;
    char* value;
    INVALID(ashlar_get(db, NULL, BYTES("k"), &value, NULL));
    MESSAGE_HAS("fork");
    INVALID(ashlar_cursor_next(cursor, &entry));
    INVALID(ashlar_txn_commit(txn));
    ashlar_cursor_free(cursor);
    ashlar_txn_free(txn);
    OK(ashlar_close(db));
    _exit(0);
  }
  wait_for_success(child);
  EQUALS("k=v", drain(cursor));
  OK(ashlar_txn_commit(txn));
  ashlar_txn_free(txn);
}

static void a_child_process_can_use_a_connected_database(ashlar_db* exclusive) {
  ashlar_db* db;
  ashlar_txn* txn;
  OK(ashlar_connect("shared", NULL, &db));
  OK(ashlar_txn_begin(db, NULL, &txn));
  const pid_t child = fork();
  if (child == 0) {
    INVALID(ashlar_txn_commit(txn));
    OK(ashlar_set(db, BYTES("k"), BYTES("v"), NULL));
    EQUALS("k=v", contents(db));
    OK(ashlar_close(db));
    _exit(0);
  }
  wait_for_success(child);
  EQUALS("k=v", contents(db));
  RETURNS(ASHLAR_BUSY, ashlar_close(db));
  ashlar_txn_free(txn);
  OK(ashlar_close(db));
  (void)exclusive;
}

static void connecting_names_what_is_wrong(ashlar_db* db) {
  ashlar_db* other;
  ashlar_collection* collection;
  RETURNS(ASHLAR_BUSY,
          ashlar_connect(DATABASE, &(ashlar_connect_options){.timeout_ms = 1}, &other));
  MESSAGE_HAS("does not share");
  INVALID(ashlar_connect(NULL, NULL, &other));
  INVALID(ashlar_connect("redis://localhost:0", NULL, &other));
  EQUALS("uncertain", ashlar_status_name(ASHLAR_UNCERTAIN));
  OK(ashlar_set(db, BYTES("k"), BYTES("v"), NULL));
  RETURNS(ASHLAR_WRONG_TYPE, ashlar_get_collection(db, NULL, BYTES("k"), &collection));
}

static void a_failed_allocation_is_a_status(ashlar_db* db) {
  const pid_t child = fork();
  if (child == 0) {
    const size_t size = 256 << 20;
    const char* value = calloc(size, 1);
    ashlar_batch* batch;
    OK(ashlar_batch_new(&batch));
    CHECK(value != NULL && setrlimit(RLIMIT_AS, &(struct rlimit){size, size}) == 0);
    RETURNS(ASHLAR_OUT_OF_MEMORY, ashlar_batch_set(batch, BYTES("k"), value, size, 0));
    MESSAGE_HAS("allocation");
    _exit(0);
  }
  wait_for_success(child);
  (void)db;
}

void run_misuse_tests(void) {
  RUN(null_handles_are_refused_or_ignored);
  RUN(null_arguments_are_refused);
  RUN(numbers_out_of_range_are_refused);
  RUN(a_long_message_is_cut);
  RUN(a_database_with_handles_stays_open);
  RUN(a_snapshot_of_another_database_is_refused);
  RUN(a_cursor_may_outlive_its_transaction);
  RUN(connecting_names_what_is_wrong);
  // The sanitizers' allocators can deadlock after a fork, and abort when memory runs out.
  if (getenv("ASHLAR_SANITIZED") != NULL) return;
  RUN(a_child_process_cannot_use_inherited_handles);
  RUN(a_child_process_can_use_a_connected_database);
  RUN(a_failed_allocation_is_a_status);
}
