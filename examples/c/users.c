// Stores JSON documents, queries them, and runs a transaction.
#include <ashlar/c.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// A string as the pointer and size that keys and values are passed as.
#define BYTES(text) (text), strlen(text)

static void check(ashlar_status status) {
  if (status == ASHLAR_OK) return;
  fprintf(stderr, "%s: %s\n", ashlar_status_name(status), ashlar_error_message());
  exit(1);
}

static void add_users(ashlar_db* db) {
  ashlar_batch* batch;
  check(ashlar_batch_new(&batch));
  check(ashlar_batch_set(batch, BYTES("user:1"), BYTES("{\"name\":\"Alice\",\"age\":30}"), 0));
  check(ashlar_batch_set(batch, BYTES("user:2"), BYTES("{\"name\":\"Bob\",\"age\":25}"), 0));
  check(ashlar_write(db, batch, NULL));
  ashlar_batch_free(batch);
}

static void print_users(ashlar_db* db) {
  char* user;
  check(ashlar_get(db, NULL, BYTES("user:1"), &user, NULL));
  printf("user:1 is %s\n", user);
  ashlar_free(user);

  ashlar_cursor* cursor;
  ashlar_entry entry;
  ashlar_status status;
  check(ashlar_find(db, NULL, BYTES("user:"), "age > 26", NULL, &cursor));
  while ((status = ashlar_cursor_next(cursor, &entry)) == ASHLAR_OK) {
    printf("over 26: %.*s\n", (int)entry.key_size, entry.key);
  }
  if (status != ASHLAR_END) check(status);
  ashlar_cursor_free(cursor);
}

// Runs again after a conflict, so it changes nothing but the transaction and its result.
static ashlar_status visit(void* visits, ashlar_txn* txn) {
  const ashlar_status status = ashlar_txn_set(txn, BYTES("session:1"), BYTES("\"user:1\""), 60000);
  if (status != ASHLAR_OK) return status;
  return ashlar_txn_increment(txn, BYTES("visits"), 1, 0, visits);
}

int main(int argc, char** argv) {
  if (argc != 2) {
    fputs("usage: users FOLDER\n", stderr);
    return 2;
  }
  const ashlar_options options = {.memory_budget = 64 << 20};
  ashlar_db* db;
  check(ashlar_open(argv[1], &options, &db));
  add_users(db);
  print_users(db);

  int64_t visits;
  check(ashlar_transact(db, NULL, visit, &visits));
  printf("visits: %" PRId64 "\n", visits);
  check(ashlar_close(db));
  return 0;
}
