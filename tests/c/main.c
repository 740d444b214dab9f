// Runs the tests of the C API in a temporary folder under the folder given as its argument.
#define _XOPEN_SOURCE 700

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "check.h"

static char buffer[16384];

static void fail(const char* file, int line, const char* expected, const char* actual) {
  fprintf(stderr, "%s:%d: expected %s, got %s\nlast error: %s\n", file, line, expected, actual,
          ashlar_error_message());
  _exit(1);
}

void check_true(bool holds, const char* condition, const char* file, int line) {
  if (!holds) fail(file, line, condition, "false");
}

void check_status(ashlar_status expected, ashlar_status actual, const char* file, int line) {
  if (expected != actual)
    fail(file, line, ashlar_status_name(expected), ashlar_status_name(actual));
}

void check_text(const char* expected, const char* actual, const char* file, int line) {
  if (strcmp(expected, actual) != 0) fail(file, line, expected, actual);
}

const char* take(char* text) {
  CHECK(strlen(text) < sizeof buffer);
  strcpy(buffer, text);
  ashlar_free(text);
  return buffer;
}

const char* drain(ashlar_cursor* cursor) {
  ashlar_entry entry;
  ashlar_status status;
  size_t size = 0;
  buffer[0] = '\0';
  while ((status = ashlar_cursor_next(cursor, &entry)) == ASHLAR_OK) {
    CHECK(entry.key != NULL && entry.value != NULL);
    size += snprintf(buffer + size, sizeof buffer - size, "%s%.*s=%.*s", size > 0 ? " " : "",
                     (int)entry.key_size, entry.key, (int)entry.value_size, entry.value);
    CHECK(size < sizeof buffer);
  }
  RETURNS(ASHLAR_END, status);
  RETURNS(ASHLAR_END, ashlar_cursor_next(cursor, &entry));
  ashlar_cursor_free(cursor);
  return buffer;
}

const char* contents(ashlar_db* db) {
  ashlar_cursor* cursor;
  OK(ashlar_prefix(db, NULL, NULL, 0, NULL, &cursor));
  return drain(cursor);
}

ashlar_db* open_small(const char* path) {
  const ashlar_options options = {.memory_budget = 16 << 20,
                                  .durability = ASHLAR_DURABILITY_PROCESS};
  ashlar_db* db;
  OK(ashlar_open(path, &options, &db));
  return db;
}

static int remove_entry(const char* path, const struct stat* info, int type, struct FTW* walk) {
  (void)info, (void)type, (void)walk;
  return remove(path);
}

void run_test(void (*test)(ashlar_db* db), const char* name) {
  char folder[] = "c-test-XXXXXX";
  fprintf(stderr, "%s\n", name);
  CHECK(mkdtemp(folder) != NULL && chdir(folder) == 0);
  ashlar_db* db = open_small(DATABASE);
  test(db);
  OK(ashlar_close(db));
  CHECK(chdir("..") == 0 && nftw(folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS) == 0);
}

int main(int argc, char** argv) {
  CHECK(argc == 2 && chdir(argv[1]) == 0);
  run_key_tests();
  run_transaction_tests();
  run_document_tests();
  run_maintenance_tests();
  run_misuse_tests();
  run_property_tests();
  return 0;
}
