// Opening, statistics, backups, and what survives a killed process.
#define _XOPEN_SOURCE 700

#include <glob.h>
#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "check.h"

static void open_follows_its_options(ashlar_db* db) {
  ashlar_db* other;
  bool outdated;
  RETURNS(ASHLAR_BUSY, ashlar_open(DATABASE, NULL, &other));
  CHECK(other == NULL);
  RETURNS(ASHLAR_NOT_FOUND, ashlar_open("absent", &(ashlar_options){.must_exist = true}, &other));
  INVALID(ashlar_open("small", &(ashlar_options){.memory_budget = 1}, &other));
  OK(ashlar_set(db, BYTES("a"), BYTES("1"), NULL));
  OK(ashlar_sync(db));
  OK(ashlar_open(DATABASE, &(ashlar_options){.read_only = true}, &other));
  RETURNS(ASHLAR_READ_ONLY, ashlar_delete(other, BYTES("a"), NULL));
  OK(ashlar_delete(db, BYTES("a"), NULL));
  OK(ashlar_is_outdated(other, &outdated));
  CHECK(outdated);
  EQUALS("a=1", contents(other));
  OK(ashlar_close(other));
}

static void statistics_are_json(ashlar_db* db) {
  ashlar_txn* txn;
  char* json;
  OK(ashlar_set(db, BYTES("a"), BYTES("1"), NULL));
  OK(ashlar_flush(db));
  OK(ashlar_txn_begin(db, &(ashlar_txn_options){.owner = "report"}, &txn));
  OK(ashlar_statistics(db, &json));
  const char* statistics = take(json);
  CHECK(strstr(statistics, "\"commits\":1,") && strstr(statistics, "\"owner\":\"report\""));
  ashlar_txn_free(txn);
  OK(ashlar_verify(db));
  CHECK(strchr(ashlar_version(), '.') != NULL);
}

static void statistics_ignore_the_locale(ashlar_db* db) {
  // A minimal locale, because none may be installed. localedef warns about what it leaves out.
  CHECK(system("printf 'CHARMAP\\n<U0000>..<U007F> \\\\x00\\nEND CHARMAP\\n' >ascii;"
               "printf 'LC_NUMERIC\\ndecimal_point \",\"\\nthousands_sep \"\"\\ngrouping -1\\n"
               "END LC_NUMERIC\\n' | localedef --force --quiet -f ./ascii ./comma") != -1);
  CHECK(setenv("LOCPATH", ".", 1) == 0 && setlocale(LC_NUMERIC, "comma") != NULL);
  char* json;
  OK(ashlar_set(db, BYTES("key"), BYTES("a value of 20 bytes."), NULL));
  OK(ashlar_sync(db));
  OK(ashlar_statistics(db, &json));
  CHECK(setlocale(LC_NUMERIC, "C") != NULL && unsetenv("LOCPATH") == 0);
  const char* number = strstr(take(json), "\"write_amplification\":");
  CHECK(number != NULL && number[strcspn(number, ".,")] == '.');
}

static void check_folder(const char* path, const char* expected) {
  ashlar_db* db = open_small(path);
  EQUALS(expected, contents(db));
  OK(ashlar_close(db));
}

static void backups_are_listed_and_restored(ashlar_db* db) {
  ashlar_backup_info info, *list;
  size_t count;
  OK(ashlar_set(db, BYTES("a"), BYTES("1"), NULL));
  OK(ashlar_backup(db, "backups", NULL));
  OK(ashlar_set(db, BYTES("b"), BYTES("2"), NULL));
  OK(ashlar_backup(db, "backups", &info));
  CHECK(info.number == 2 && info.new_bytes > 0);
  OK(ashlar_list_backups("backups", &list, &count));
  CHECK(count == 2 && list[0].number == 1 && list[1].last_sequence == info.last_sequence);
  ashlar_free(list);
  OK(ashlar_verify_backups("backups"));
  OK(ashlar_restore_backup("backups", "first", &(ashlar_restore_options){.number = 1}, &info));
  CHECK(info.number == 1);
  check_folder("first", "a=1");
  OK(ashlar_restore_backup("backups", "latest", NULL, NULL));
  check_folder("latest", "a=1 b=2");
  OK(ashlar_checkpoint(db, "copy"));
  check_folder("copy", "a=1 b=2");

  glob_t tables;
  CHECK(glob("backups/*/*table*", 0, NULL, &tables) == 0 && remove(tables.gl_pathv[0]) == 0);
  globfree(&tables);
  RETURNS(ASHLAR_CORRUPTION, ashlar_verify_backups("backups"));
  MESSAGE_HAS("table");
}

static void count_line(void* lines, int level, const char* message, size_t size) {
  CHECK(level >= ASHLAR_LOG_DEBUG && level <= ASHLAR_LOG_ERROR && message != NULL && size > 0);
  __atomic_fetch_add((int*)lines, 1, __ATOMIC_RELAXED);
}

static void warnings_reach_the_log_callback(ashlar_db* db) {
  int lines = 0;
  const ashlar_options too_much = {
      .memory_budget = (size_t)1 << 50, .log = count_line, .log_context = &lines};
  OK(ashlar_open("logged", &too_much, &db));
  OK(ashlar_close(db));
  CHECK(lines > 0);
}

static void write_and_die(void) {
  ashlar_db* db = open_small("killed");
  ashlar_txn* txn;
  OK(ashlar_set(db, BYTES("a"), BYTES("1"), NULL));
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_set(txn, BYTES("b"), BYTES("2"), 0));
  OK(ashlar_txn_commit(txn));
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_set(txn, BYTES("uncommitted"), BYTES("3"), 0));
  raise(SIGKILL);
}

static void a_killed_process_keeps_its_commits(ashlar_db* db) {
  int status;
  const pid_t child = fork();
  if (child == 0) write_and_die();
  CHECK(waitpid(child, &status, 0) == child && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
  check_folder("killed", "a=1 b=2");
  (void)db;
}

static void a_database_in_memory_follows_its_options(ashlar_db* db) {
  enum { TOO_LARGE = 5 << 20 };
  ashlar_db* memory;
  char* const large = calloc(TOO_LARGE, 1);
  INVALID(ashlar_memory(NULL, NULL));
  INVALID(ashlar_memory(&(ashlar_memory_options){.size_limit = 1}, &memory));
  INVALID(ashlar_memory(&(ashlar_memory_options){.memory_budget = 1}, &memory));
  OK(ashlar_memory(&(ashlar_memory_options){.size_limit = 4 << 20}, &memory));
  OK(ashlar_set(memory, BYTES("a"), BYTES("1"), NULL));
  for (size_t i = 0; i < TOO_LARGE; ++i) large[i] = (char)(rand() >> 8);
  RETURNS(ASHLAR_NO_SPACE, ashlar_set(memory, BYTES("b"), large, TOO_LARGE, NULL));
  MESSAGE_HAS("size limit of 4194304 bytes");
  free(large);
  EQUALS("a=1", contents(memory));
  EQUALS("", contents(db));
  OK(ashlar_close(memory));
}

void run_maintenance_tests(void) {
  RUN(a_database_in_memory_follows_its_options);
  RUN(open_follows_its_options);
  RUN(statistics_are_json);
  RUN(warnings_reach_the_log_callback);
  RUN(backups_are_listed_and_restored);
  // A sanitizer can hang on new threads after a fork, and can report a loaded locale as a leak.
  if (getenv("ASHLAR_SANITIZED") != NULL) return;
  RUN(a_killed_process_keeps_its_commits);
  RUN(statistics_ignore_the_locale);
}
