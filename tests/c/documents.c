// Updates of JSON documents, indexes and queries.
#include <stdio.h>

#include "check.h"

static const ashlar_field oldest_first = {"age", true};

static void add_users(ashlar_db* db) {
  OK(ashlar_set(db, BYTES("u1"), BYTES("{\"age\":30,\"city\":\"Rome\"}"), NULL));
  OK(ashlar_set(db, BYTES("u2"), BYTES("{\"age\":25,\"city\":\"Oslo\"}"), NULL));
  OK(ashlar_set(db, BYTES("u3"), BYTES("{\"age\":40,\"city\":\"Rome\"}"), NULL));
}

static void updates_change_parts_of_a_document(ashlar_db* db) {
  const ashlar_change changes[] = {{ASHLAR_CHANGE_INCREMENT, "age", "2"},
                                   {ASHLAR_CHANGE_UNSET, "city", NULL},
                                   {ASHLAR_CHANGE_SET, "a", "true"},
                                   {ASHLAR_CHANGE_APPEND, "b", "1"},
                                   {ASHLAR_CHANGE_MERGE, NULL, "{\"c\":2}"}};
  ashlar_txn* txn;
  char* json;
  add_users(db);
  OK(ashlar_update(db, BYTES("u1"), changes, 5, NULL));
  OK(ashlar_get_path(db, NULL, BYTES("u1"), "$", &json));
  EQUALS("{\"age\":32,\"a\":true,\"b\":[1],\"c\":2}", take(json));
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_update(txn, BYTES("u1"), changes, 1));
  OK(ashlar_txn_get_path(txn, BYTES("u1"), "$.age", &json));
  EQUALS("34", take(json));
  ashlar_txn_free(txn);
}

static void indexes_are_listed_used_and_enforced(ashlar_db* db) {
  const ashlar_index_options options = {.unique = true, .where = "city = \"Rome\""};
  char* json;
  add_users(db);
  OK(ashlar_create_index(db, "by_age", BYTES("u"), &oldest_first, 1, &options));
  RETURNS(ASHLAR_DUPLICATE,
          ashlar_set(db, BYTES("u4"), BYTES("{\"age\":30,\"city\":\"Rome\"}"), NULL));
  MESSAGE_HAS("by_age");
  OK(ashlar_set(db, BYTES("u4"), BYTES("{\"age\":30}"), NULL));
  OK(ashlar_rebuild_index(db, "by_age"));
  OK(ashlar_indexes(db, &json));
  const char* listed = take(json);
  CHECK(strstr(listed, "[{\"name\":\"by_age\",\"prefix\":\"u\",") == listed);
  CHECK(strstr(listed, "\"descending\":true}],\"unique\":true,\"sparse\":false") != NULL);
  CHECK(strstr(listed, "\"state\":\"ready\"") != NULL);
  const ashlar_query_options indexed = {.plan = "index by_age"};
  OK(ashlar_explain(db, NULL, BYTES("u"), "city = \"Rome\" and age = 30", &indexed, &json));
  CHECK(strstr(take(json), "by_age") != NULL);
  OK(ashlar_drop_index(db, "by_age"));
  OK(ashlar_indexes(db, &json));
  EQUALS("[]", take(json));
}

static void find_sorts_projects_and_resumes(ashlar_db* db) {
  const char* const age[] = {"age"};
  ashlar_query_options options = {
      .sort = &oldest_first, .sort_count = 1, .fields = age, .field_count = 1};
  ashlar_cursor* cursor;
  ashlar_entry entry;
  char* token;
  OK(ashlar_find(db, NULL, BYTES("u"), NULL, &options, &cursor));
  RETURNS(ASHLAR_NOT_FOUND, ashlar_cursor_resume_token(cursor, &token));
  ashlar_cursor_free(cursor);
  add_users(db);
  OK(ashlar_find(db, NULL, BYTES("u"), NULL, &options, &cursor));
  RETURNS(ASHLAR_INVALID_ARGUMENT, ashlar_cursor_resume_token(cursor, &token));
  OK(ashlar_cursor_next(cursor, &entry));
  OK(ashlar_cursor_resume_token(cursor, &token));
  ashlar_cursor_free(cursor);
  options.after = token;
  OK(ashlar_find(db, NULL, BYTES("u"), NULL, &options, &cursor));
  ashlar_free(token);
  EQUALS("u1={\"age\":30} u2={\"age\":25}", drain(cursor));

  options = (ashlar_query_options){.skip = 1, .limit = 1, .without = age, .without_count = 1};
  OK(ashlar_find(db, NULL, BYTES("u"), "{\"age\": {\"$gt\": 0}}", &options, &cursor));
  EQUALS("u2={\"city\":\"Oslo\"}", drain(cursor));
  INVALID(ashlar_find(db, NULL, BYTES("u"), "age >", NULL, &cursor));
  CHECK(cursor == NULL);
}

static const char* const city[] = {"city"};
static const ashlar_aggregate totals[] = {{ASHLAR_AGGREGATE_COUNT, NULL, NULL},
                                          {ASHLAR_AGGREGATE_SUM, "age", "years"}};
static const ashlar_grouping by_city = {city, 1, totals, 2};

static void queries_count_group_and_change_documents(ashlar_db* db) {
  ashlar_snapshot* snapshot;
  ashlar_cursor* cursor;
  uint64_t count;
  add_users(db);
  OK(ashlar_snapshot_new(db, &snapshot));
  OK(ashlar_update_where(db, BYTES("u"), "age > 26", "{\"city\":\"Bern\"}", NULL, &count));
  CHECK(count == 2);
  OK(ashlar_distinct(db, NULL, BYTES("u"), "city", NULL, NULL, &cursor));
  EQUALS("=\"Bern\" =\"Oslo\"", drain(cursor));
  OK(ashlar_delete_where(db, BYTES("u"), "{}", NULL, NULL));
  EQUALS("", contents(db));
  OK(ashlar_count_where(db, snapshot, BYTES("u"), "city = \"Rome\"", NULL, &count));
  CHECK(count == 2);
  OK(ashlar_group(db, snapshot, BYTES("u"), &by_city, "age > 26", NULL, &cursor));
  ashlar_snapshot_free(snapshot);
  EQUALS("={\"city\":\"Rome\",\"count\":2,\"years\":70}", drain(cursor));
}

static void queries_run_in_a_transaction(ashlar_db* db) {
  ashlar_txn* txn;
  ashlar_cursor* cursor;
  uint64_t count;
  char* json;
  add_users(db);
  OK(ashlar_txn_begin(db, NULL, &txn));
  OK(ashlar_txn_delete_where(txn, BYTES("u"), "age < 26", NULL, &count));
  CHECK(count == 1);
  OK(ashlar_txn_update_where(txn, BYTES("u"), "{}", "{\"$inc\":{\"age\":1}}", NULL, NULL));
  OK(ashlar_txn_count_where(txn, BYTES("u"), "age = 31", NULL, &count));
  CHECK(count == 1);
  OK(ashlar_txn_find(txn, BYTES("u"), NULL, &(ashlar_query_options){.keys_only = true}, &cursor));
  EQUALS("u1= u3=", drain(cursor));
  OK(ashlar_txn_distinct(txn, BYTES("u"), "age", NULL, NULL, &cursor));
  EQUALS("=31 =41", drain(cursor));
  OK(ashlar_txn_group(txn, BYTES("u"), &by_city, NULL, NULL, &cursor));
  EQUALS("={\"city\":\"Rome\",\"count\":2,\"years\":72}", drain(cursor));
  OK(ashlar_txn_explain(txn, BYTES("u"), NULL, NULL, &json));
  CHECK(strstr(take(json), "scan") != NULL);
  ashlar_txn_free(txn);
  OK(ashlar_count_where(db, NULL, BYTES("u"), "age <= 30", NULL, &count));
  CHECK(count == 2);
}

static void upserts_insert_absent_documents(ashlar_db* db) {
  const ashlar_change changes[] = {{ASHLAR_CHANGE_UPSERT, NULL, NULL},
                                   {ASHLAR_CHANGE_OPERATORS, NULL, "{\"$inc\":{\"n\":2}}"}};
  const ashlar_query_options upsert = {.upsert = true, .upsert_key = "u2", .upsert_key_size = 2};
  RETURNS(ASHLAR_NOT_FOUND, ashlar_update(db, BYTES("u1"), &changes[1], 1, NULL));
  OK(ashlar_update(db, BYTES("u1"), changes, 2, NULL));
  OK(ashlar_update_where(db, BYTES("u"), "n = 5", "{\"$inc\":{\"n\":1}}", &upsert, NULL));
  EQUALS("u1={\"n\":2} u2={\"n\":6}", contents(db));
}

static void a_collation_orders_the_results(ashlar_db* db) {
  const ashlar_field name = {"name", false};
  const ashlar_query_options options = {
      .sort = &name, .sort_count = 1, .keys_only = true, .collation = "en"};
  ashlar_cursor* cursor;
  OK(ashlar_set(db, BYTES("u1"), BYTES("{\"name\":\"Zoe\"}"), NULL));
  OK(ashlar_set(db, BYTES("u2"), BYTES("{\"name\":\"adam\"}"), NULL));
  OK(ashlar_find(db, NULL, BYTES("u"), NULL, &options, &cursor));
  EQUALS("u2= u1=", drain(cursor));
}

static bool stop(void* calls, uint64_t examined) {
  (void)examined;
  ++*(int*)calls;
  return false;
}

static void a_progress_callback_stops_a_query(ashlar_db* db) {
  int calls = 0;
  const ashlar_query_options options = {.progress = stop, .progress_context = &calls};
  ashlar_cursor* cursor;
  ashlar_entry entry;
  ashlar_status status;
  for (int i = 0; i < 10000; ++i) {
    char key[16];
    OK(ashlar_set(db, key, (size_t)sprintf(key, "u%d", i), BYTES("{}"), NULL));
  }
  OK(ashlar_find(db, NULL, BYTES("u"), NULL, &options, &cursor));
  do status = ashlar_cursor_next(cursor, &entry);
  while (status == ASHLAR_OK);
  RETURNS(ASHLAR_ABORTED, status);
  RETURNS(ASHLAR_ABORTED, ashlar_cursor_next(cursor, &entry));
  CHECK(calls == 1);
  ashlar_cursor_free(cursor);
}

static bool stop_after_a_batch(void* context, uint64_t changed) {
  (void)context;
  return changed == 0;
}

static void a_change_in_batches_resumes(ashlar_db* db) {
  const char* const update = "{\"$inc\":{\"n\":1}}";
  ashlar_batch_job_options options = {.job = "once", .progress = stop_after_a_batch};
  uint64_t count;
  char* json;
  for (int i = 0; i < 1000; ++i) {
    char key[16];
    OK(ashlar_set(db, key, (size_t)sprintf(key, "u%d", i), BYTES("{}"), NULL));
  }
  RETURNS(ASHLAR_ABORTED,
          ashlar_update_where_in_batches(db, BYTES("u"), "{}", update, &options, &count));
  OK(ashlar_batch_jobs(db, &json));
  CHECK(strstr(take(json), "\"finished\":false") != NULL);
  options.progress = NULL;
  for (int i = 0; i < 2; ++i) {
    OK(ashlar_update_where_in_batches(db, BYTES("u"), "{}", update, &options, &count));
    CHECK(count == 1000);
  }
  OK(ashlar_remove_batch_job(db, "once"));
  RETURNS(ASHLAR_NOT_FOUND, ashlar_remove_batch_job(db, "once"));
  INVALID(ashlar_delete_where_in_batches(db, BYTES("u"), NULL, NULL, NULL));
  OK(ashlar_delete_where_in_batches(db, BYTES("u"), "n = 1", NULL, NULL));
  EQUALS("", contents(db));
}

void run_document_tests(void) {
  RUN(updates_change_parts_of_a_document);
  RUN(indexes_are_listed_used_and_enforced);
  RUN(find_sorts_projects_and_resumes);
  RUN(queries_count_group_and_change_documents);
  RUN(queries_run_in_a_transaction);
  RUN(upserts_insert_absent_documents);
  RUN(a_collation_orders_the_results);
  RUN(a_progress_callback_stops_a_query);
  RUN(a_change_in_batches_resumes);
}
