// Transactions and threads.
#include <pthread.h>

#include "check.h"

static void a_transaction_sees_its_own_writes(ashlar_db* db) {
  const ashlar_range_options last = {.reverse = true, .limit = 1};
  ashlar_txn* txn;
  ashlar_cursor* cursor;
  char* value;
  uint64_t count;
  bool flag;
  OK(ashlar_set(db, BYTES("old"), BYTES("0"), NULL));
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_set(txn, BYTES("a1"), BYTES("1"), 0));
  OK(ashlar_txn_increment(txn, BYTES("a2"), 2, 0, NULL));
  OK(ashlar_txn_compare_and_set(txn, BYTES("b"), NULL, 0, BYTES("3"), 0, &flag));
  OK(ashlar_txn_delete(txn, BYTES("old")));
  OK(ashlar_txn_exists(txn, BYTES("old"), &flag));
  CHECK(!flag);
  OK(ashlar_txn_get(txn, BYTES("a2"), &value, NULL));
  EQUALS("2", take(value));
  OK(ashlar_txn_range(txn, BYTES("a2"), NULL, 0, NULL, &cursor));
  EQUALS("a2=2 b=3", drain(cursor));
  OK(ashlar_txn_prefix(txn, BYTES("a"), &last, &cursor));
  EQUALS("a2=2", drain(cursor));
  OK(ashlar_txn_keys(txn, BYTES("a"), NULL, &cursor));
  EQUALS("a1= a2=", drain(cursor));
  OK(ashlar_txn_count(txn, BYTES("a"), &count));
  CHECK(count == 2);
  EQUALS("old=0", contents(db));
  OK(ashlar_txn_commit(txn));
  ashlar_txn_free(txn);
  EQUALS("a1=1 a2=2 b=3", contents(db));
}

static void savepoints_undo_writes(ashlar_db* db) {
  ashlar_txn* txn;
  ashlar_batch* batch;
  int64_t ttl;
  OK(ashlar_batch_new(&batch));
  OK(ashlar_batch_set(batch, BYTES("a"), BYTES("1"), 3600000));
  OK(ashlar_batch_set(batch, BYTES("b"), BYTES("2"), 0));
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_write(txn, batch));
  OK(ashlar_txn_savepoint(txn, "both"));
  OK(ashlar_txn_delete_range(txn, BYTES("a"), BYTES("b")));
  RETURNS(ASHLAR_NOT_FOUND, ashlar_txn_ttl(txn, BYTES("a"), &ttl));
  OK(ashlar_txn_rollback_to(txn, "both"));
  OK(ashlar_txn_persist(txn, BYTES("a")));
  OK(ashlar_txn_ttl(txn, BYTES("a"), &ttl));
  CHECK(ttl == ASHLAR_NO_TTL);
  OK(ashlar_txn_expire_at(txn, BYTES("b"), 1));
  OK(ashlar_txn_commit(txn));
  EQUALS("a=1", contents(db));
  ashlar_txn_free(txn);
  ashlar_batch_free(batch);
}

static ashlar_status commit_after_stale_read(ashlar_db* db, const ashlar_txn_options* options) {
  ashlar_txn* txn;
  bool exists;
  OK(ashlar_txn_begin(db, options, &txn));
  OK(ashlar_txn_exists(txn, BYTES("read"), &exists));
  OK(ashlar_set(db, BYTES("read"), BYTES("1"), NULL));
  ashlar_status status = ashlar_txn_set(txn, BYTES("written"), BYTES("1"), 0);
  if (status == ASHLAR_OK) status = ashlar_txn_commit(txn);
  ashlar_txn_free(txn);
  return status;
}

static void options_decide_what_commits(ashlar_db* db) {
  RETURNS(ASHLAR_CONFLICT, commit_after_stale_read(db, NULL));
  MESSAGE_HAS("read");
  INVALID(commit_after_stale_read(db, &(ashlar_txn_options){.read_only = true}));
  EQUALS("read=1", contents(db));
  OK(commit_after_stale_read(db, &(ashlar_txn_options){.isolation = ASHLAR_ISOLATION_SNAPSHOT}));
  EQUALS("read=1 written=1", contents(db));
}

struct attempts {
  ashlar_db* db;
  int count;
};

static ashlar_status add_ten(void* db) {
  return ashlar_increment(db, BYTES("n"), 10, NULL, NULL);
}

static ashlar_status conflict_twice(void* context, ashlar_txn* txn) {
  struct attempts* attempts = context;
  OK(ashlar_txn_increment(txn, BYTES("n"), 1, 0, NULL));
  if (++attempts->count <= 2) OK(ashlar_outside(attempts->db, add_ten, attempts->db));
  return ASHLAR_OK;
}

static ashlar_status write_and_return(void* status, ashlar_txn* txn) {
  OK(ashlar_txn_set(txn, BYTES("lost"), BYTES("1"), 0));
  INVALID(ashlar_txn_savepoint(txn, NULL));
  return *(ashlar_status*)status;
}

static void transact_retries_conflicts_and_rolls_back_errors(ashlar_db* db) {
  struct attempts attempts = {db, 0};
  OK(ashlar_transact(db, NULL, conflict_twice, &attempts));
  CHECK(attempts.count == 3);
  INVALID(ashlar_transact(db, NULL, write_and_return, &(int){ASHLAR_INVALID_ARGUMENT}));
  MESSAGE_HAS("name is NULL");
  RETURNS(ASHLAR_NOT_FOUND, ashlar_transact(db, NULL, write_and_return, &(int){ASHLAR_NOT_FOUND}));
  MESSAGE_HAS("callback returned");
  RETURNS(ASHLAR_ABORTED, ashlar_transact(db, NULL, write_and_return, &(int){256}));
  EQUALS("n=21", contents(db));
}

static ashlar_status count_once(void* context, ashlar_txn* txn) {
  (void)context;
  return ashlar_txn_increment(txn, BYTES("n"), 1, 0, NULL);
}

static void* count_often(void* db) {
  EQUALS("", ashlar_error_message());
  for (int i = 0; i < 100; ++i) OK(ashlar_transact(db, NULL, count_once, NULL));
  INVALID(ashlar_sync(NULL));
  return NULL;
}

static void threads_share_a_database_but_not_error_messages(ashlar_db* db) {
  pthread_t threads[4];
  INVALID(ashlar_drop_index(db, NULL));
  for (int i = 0; i < 4; ++i) CHECK(pthread_create(&threads[i], NULL, count_often, db) == 0);
  for (int i = 0; i < 4; ++i) CHECK(pthread_join(threads[i], NULL) == 0);
  EQUALS("n=400", contents(db));
  EQUALS("name is NULL", ashlar_error_message());
}

static ashlar_status write_attempt(void* db) {
  return ashlar_set(db, BYTES("attempt"), BYTES("1"), NULL);
}

static ashlar_status write_and_fail(void* db, ashlar_txn* txn) {
  OK(ashlar_txn_set(txn, BYTES("credit"), BYTES("1"), 0));
  OK(ashlar_set(db, BYTES("debit"), BYTES("1"), NULL));
  OK(ashlar_outside(db, write_attempt, db));
  return ASHLAR_ABORTED;
}

static ashlar_status nest(void* db, ashlar_txn* txn) {
  RETURNS(ASHLAR_ABORTED, ashlar_transact(db, NULL, write_and_fail, db));
  OK(ashlar_transact(db, NULL, count_once, NULL));
  return count_once(NULL, txn);
}

static void calls_on_the_database_join_a_transaction(ashlar_db* db) {
  RETURNS(ASHLAR_ABORTED, ashlar_transact(db, NULL, write_and_fail, db));
  EQUALS("attempt=1", contents(db));
  OK(ashlar_transact(db, NULL, nest, db));
  EQUALS("attempt=1 n=2", contents(db));
  INVALID(ashlar_outside(db, NULL, NULL));
}

void run_transaction_tests(void) {
  RUN(calls_on_the_database_join_a_transaction);
  RUN(a_transaction_sees_its_own_writes);
  RUN(savepoints_undo_writes);
  RUN(options_decide_what_commits);
  RUN(transact_retries_conflicts_and_rolls_back_errors);
  RUN(threads_share_a_database_but_not_error_messages);
}
