// The C API: C99, and usable from any language with a C foreign function interface.
//
//   ashlar_db* db;
//   char* name;
//   if (ashlar_open("pets", NULL, &db) != ASHLAR_OK) puts(ashlar_error_message());
//   ashlar_set(db, "cat:1", 5, "Tom", 3, NULL);
//   if (ashlar_get(db, NULL, "cat:1", 5, &name, NULL) == ASHLAR_OK) puts(name);
//   ashlar_free(name);
//   ashlar_close(db);
//
// Each function has the meaning, limits and errors of its C++ counterpart; see ashlar/database.h.
//
// Arguments: keys, prefixes and values are a pointer and a size, and may hold any bytes. The
//            pointer may be NULL if the size is 0. Other strings end with a zero byte. Options may
//            be NULL, and a zeroed field selects its default. Any other NULL is
//            ASHLAR_INVALID_ARGUMENT, unless the function says that the argument is optional.
// Ownership: the library copies what it keeps of an argument, except a callback's context. The
//            caller owns each handle and buffer that it receives, and frees it exactly once.
//            Snapshots, transactions and cursors may be freed in any order, but before their
//            database is closed. Every function that frees accepts NULL.
// Outputs:   a call that fails sets its outputs to NULL or zero. Returned strings and values are
//            followed by a zero byte that their size does not count. Size outputs are optional.
// Threads:   any number may share a database or a snapshot. A batch, a cursor, or a transaction
//            together with its cursors, is used by one thread at a time and may move between
//            threads. No call on a handle may overlap or follow the call that frees it.
// Callbacks: must return normally. Log and progress callbacks must not call this library.
// Forks:     in a child process, calls on inherited handles are ASHLAR_INVALID_ARGUMENT, and
//            freeing or closing them does nothing. The child can open databases of its own.
//            A database from ashlar_connect() stays usable, but not the handles opened on it.
#ifndef ASHLAR_C_H
#define ASHLAR_C_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#pragma GCC visibility push(default)
#ifdef __cplusplus
extern "C" {
#endif

typedef struct ashlar_db ashlar_db;
typedef struct ashlar_batch ashlar_batch;
typedef struct ashlar_snapshot ashlar_snapshot;
typedef struct ashlar_txn ashlar_txn;
typedef struct ashlar_cursor ashlar_cursor;

// --- Status ------------------------------------------------------------------------------------

// One of the codes below. No C++ exception leaves the library.
typedef int ashlar_status;
enum {
  ASHLAR_OK = 0,
  ASHLAR_NOT_FOUND = 1,         // no such key, index, backup or database
  ASHLAR_INVALID_ARGUMENT = 2,  // the call is wrong; repeating it cannot help
  ASHLAR_TOO_LARGE = 3,         // a limit was exceeded; nothing was written
  ASHLAR_CONFLICT = 4,          // another commit came first; run the transaction again
  ASHLAR_BUSY = 5,              // the database is in use, or a system resource ran out
  ASHLAR_NO_SPACE = 6,          // the disk is full
  ASHLAR_READ_ONLY = 7,         // opened read-only, or an earlier write failed
  ASHLAR_IO_ERROR = 8,
  ASHLAR_CORRUPTION = 9,
  ASHLAR_UNSUPPORTED = 10,  // written by a newer version, or this build lacks the feature
  ASHLAR_OUT_OF_MEMORY = 11,
  ASHLAR_ABORTED = 12,     // stopped by a callback, or by a transaction's age limit
  ASHLAR_DUPLICATE = 13,   // a unique index already has these values
  ASHLAR_WRONG_TYPE = 14,  // the key holds one of the server's collections
  ASHLAR_UNCERTAIN = 15,   // a write may or may not have taken effect
  ASHLAR_END = 100         // not an error: a cursor has no more entries
};

// "ok", "not found" and so on. The string is static.
const char* ashlar_status_name(ashlar_status status);
// Describes the calling thread's last failure, in at most 2,047 bytes. Never NULL. Valid until that
// thread's next failure or its exit; successful calls leave it unchanged.
const char* ashlar_error_message(void);
// If that failure was the ASHLAR_DUPLICATE of a unique index: its name. Otherwise "".
ashlar_status ashlar_duplicate_index(char** name);
// The version of the loaded library, such as "0.1.0". The string is static.
const char* ashlar_version(void);
// Frees a string, value or array that this library returned through an output.
void ashlar_free(void* buffer);

// --- Opening and closing -----------------------------------------------------------------------

enum {
  ASHLAR_DURABILITY_DEFAULT = 0,  // the database's setting; when opening, DISK
  ASHLAR_DURABILITY_DISK = 1,     // survives power loss
  ASHLAR_DURABILITY_PROCESS = 2   // survives a crash of the process
};
enum {
  ASHLAR_COMPRESSION_DEFAULT = 0,  // LZ4
  ASHLAR_COMPRESSION_NONE = 1,
  ASHLAR_COMPRESSION_LZ4 = 2,
  ASHLAR_COMPRESSION_SNAPPY = 3,
  ASHLAR_COMPRESSION_ZSTD = 4
};
enum { ASHLAR_LOG_DEBUG = 0, ASHLAR_LOG_INFO = 1, ASHLAR_LOG_WARNING = 2, ASHLAR_LOG_ERROR = 3 };

typedef struct ashlar_options {
  size_t memory_budget;  // bytes, at least 16 MiB; 0: a quarter of the available memory
  int durability;        // ASHLAR_DURABILITY_*
  int compression;       // ASHLAR_COMPRESSION_*
  bool must_exist;       // fail with ASHLAR_NOT_FOUND instead of creating the database
  bool read_only;
  int64_t lock_wait_ms;     // how long to wait for another process to close the database
  uint64_t log_retention;   // bytes of old write-ahead log (WAL) to keep after a flush
  const char* log_archive;  // folder that keeps the WAL for point-in-time restore
  // Called from any thread, also concurrently, until the database is closed. `message` is valid
  // during the call and does not end with a zero byte.
  void (*log)(void* context, int level, const char* message, size_t message_size);
  void* log_context;
} ashlar_options;

ashlar_status ashlar_open(const char* path, const ashlar_options* options, ashlar_db** db);

// See Database::memory() in ashlar/database.h.
typedef struct ashlar_memory_options {
  uint64_t size_limit;   // bytes, at least 4 MiB; 0: a quarter of the available memory
  size_t memory_budget;  // bytes, at least 16 MiB; 0: a quarter of the size limit
  // As in ashlar_options.
  void (*log)(void* context, int level, const char* message, size_t message_size);
  void* log_context;
} ashlar_memory_options;

// Creates an empty database that has no files, and ends when it is closed.
ashlar_status ashlar_memory(const ashlar_memory_options* options, ashlar_db** db);

// See ashlar/connect.h. The strings are optional.
typedef struct ashlar_connect_options {
  ashlar_options database;
  int64_t timeout_ms;  // 0: 10 s; ASHLAR_NO_TIMEOUT: none
  const char* user;
  const char* password;
  const char* tls_ca_file;
  const char* tls_certificate_file;
  const char* tls_key_file;
} ashlar_connect_options;
enum { ASHLAR_NO_TIMEOUT = -1 };

// `target` is a folder that any number of processes may share, or a server's URL.
ashlar_status ashlar_connect(const char* target, const ashlar_connect_options* options,
                             ashlar_db** db);

// Syncs and closes the database, and frees the handle.
//   ASHLAR_BUSY  it still has cursors, snapshots or transactions. It stays open and usable.
// After any other error the handle is freed, and acknowledged writes may be lost.
ashlar_status ashlar_close(ashlar_db* db);

// --- Snapshots ---------------------------------------------------------------------------------

// Every `snapshot` argument of a read is optional: NULL reads the newest data.
ashlar_status ashlar_snapshot_new(ashlar_db* db, ashlar_snapshot** snapshot);
// The sequence number of the last commit that it sees; 0 for NULL.
uint64_t ashlar_snapshot_sequence(const ashlar_snapshot* snapshot);
// Cursors that read from the snapshot stay usable.
void ashlar_snapshot_free(ashlar_snapshot* snapshot);

// --- Keys --------------------------------------------------------------------------------------

typedef struct ashlar_write_options {
  int durability;  // ASHLAR_DURABILITY_*
  int64_t ttl_ms;  // time to live; 0: the key does not expire
} ashlar_write_options;

ashlar_status ashlar_set(ashlar_db* db, const void* key, size_t key_size, const void* value,
                         size_t value_size, const ashlar_write_options* options);
// ASHLAR_NOT_FOUND if the key is absent or has expired.
ashlar_status ashlar_get(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                         size_t key_size, char** value, size_t* value_size);
ashlar_status ashlar_exists(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                            size_t key_size, bool* exists);
// Succeeds also if the key is absent.
ashlar_status ashlar_delete(ashlar_db* db, const void* key, size_t key_size,
                            const ashlar_write_options* options);
// Deletes [from, to). In every range, an empty `to` means no upper bound.
ashlar_status ashlar_delete_range(ashlar_db* db, const void* from, size_t from_size, const void* to,
                                  size_t to_size, const ashlar_write_options* options);
// Adds to a decimal integer; an absent key counts as 0. `sum` is optional.
ashlar_status ashlar_increment(ashlar_db* db, const void* key, size_t key_size, int64_t delta,
                               const ashlar_write_options* options, int64_t* sum);
// Stores `desired` if the value equals `expected`. Here NULL differs from an empty value: a NULL
// `expected` requires an absent key, and a NULL `desired` deletes the key.
ashlar_status ashlar_compare_and_set(ashlar_db* db, const void* key, size_t key_size,
                                     const void* expected, size_t expected_size,
                                     const void* desired, size_t desired_size,
                                     const ashlar_write_options* options, bool* swapped);

// The three calls below return ASHLAR_NOT_FOUND for an absent key.
enum { ASHLAR_NO_TTL = -1 };
// The time left, or ASHLAR_NO_TTL.
ashlar_status ashlar_ttl(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                         size_t key_size, int64_t* ttl_ms);
// `unix_ms` is before the year 2262. A time in the past deletes the key.
ashlar_status ashlar_expire_at(ashlar_db* db, const void* key, size_t key_size, int64_t unix_ms,
                               const ashlar_write_options* options);
ashlar_status ashlar_persist(ashlar_db* db, const void* key, size_t key_size,
                             const ashlar_write_options* options);

enum { ASHLAR_HASH = 1, ASHLAR_LIST = 2, ASHLAR_SET = 3, ASHLAR_SORTED_SET = 4 };

typedef struct ashlar_element {
  const char* member;  // a hash's field, a list's element, or a member of a set
  size_t member_size;
  const char* value;  // empty except in a hash
  size_t value_size;
  double score;  // 0 except in a sorted set
} ashlar_element;

typedef struct ashlar_collection {
  int type;  // ASHLAR_HASH, ASHLAR_LIST, ASHLAR_SET or ASHLAR_SORTED_SET
  size_t count;
  const ashlar_element* elements;
} ashlar_collection;

// Reads a collection that ashlar-server wrote. One ashlar_free() frees it with its elements.
ashlar_status ashlar_get_collection(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                                    size_t key_size, ashlar_collection** collection);

// --- Range scans -------------------------------------------------------------------------------

typedef struct ashlar_range_options {
  bool reverse;
  uint64_t limit;  // 0: no limit
} ashlar_range_options;

// Points into a cursor, until that is advanced or freed. The bytes do not end with a zero byte.
typedef struct ashlar_entry {
  const char* key;
  size_t key_size;
  const char* value;
  size_t value_size;
} ashlar_entry;

// A cursor over [from, to). It sees the data as they were when it was opened.
ashlar_status ashlar_range(ashlar_db* db, const ashlar_snapshot* snapshot, const void* from,
                           size_t from_size, const void* to, size_t to_size,
                           const ashlar_range_options* options, ashlar_cursor** cursor);
ashlar_status ashlar_prefix(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                            size_t prefix_size, const ashlar_range_options* options,
                            ashlar_cursor** cursor);
// Like ashlar_prefix, but reads no values: those of its entries are empty.
ashlar_status ashlar_keys(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                          size_t prefix_size, const ashlar_range_options* options,
                          ashlar_cursor** cursor);
ashlar_status ashlar_count(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                           size_t prefix_size, uint64_t* count);

// Returns the next entry, starting with the first, and ASHLAR_END after the last. Once a cursor has
// ended or failed, it returns the same status again.
ashlar_status ashlar_cursor_next(ashlar_cursor* cursor, ashlar_entry* entry);
void ashlar_cursor_free(ashlar_cursor* cursor);

// --- Batches -----------------------------------------------------------------------------------

// A list of writes that ashlar_write applies atomically. It belongs to no database. If adding a
// write fails, the batch returns that error until it is cleared, so it is never written in part.
ashlar_status ashlar_batch_new(ashlar_batch** batch);
ashlar_status ashlar_batch_set(ashlar_batch* batch, const void* key, size_t key_size,
                               const void* value, size_t value_size, int64_t ttl_ms);
ashlar_status ashlar_batch_delete(ashlar_batch* batch, const void* key, size_t key_size);
ashlar_status ashlar_batch_delete_range(ashlar_batch* batch, const void* from, size_t from_size,
                                        const void* to, size_t to_size);
// The number of writes; 0 for NULL.
size_t ashlar_batch_size(const ashlar_batch* batch);
void ashlar_batch_clear(ashlar_batch* batch);
void ashlar_batch_free(ashlar_batch* batch);
ashlar_status ashlar_write(ashlar_db* db, const ashlar_batch* batch,
                           const ashlar_write_options* options);

// A new id that sorts by time, to append to a prefix; see new_id() in ashlar/database.h.
ashlar_status ashlar_new_id(char** id);

// --- JSON documents; see ashlar/update.h ---------------------------------------------------------

enum {
  ASHLAR_CHANGE_SET = 0,
  ASHLAR_CHANGE_UNSET = 1,  // takes no `json`
  ASHLAR_CHANGE_INCREMENT = 2,
  ASHLAR_CHANGE_APPEND = 3,
  ASHLAR_CHANGE_MERGE = 4,      // JSON Merge Patch of the whole document; takes no `path`
  ASHLAR_CHANGE_OPERATORS = 5,  // any `update` of ashlar_update_where; takes no `path`
  ASHLAR_CHANGE_UPSERT = 6      // start from {} if the key is absent; takes no `path` or `json`
};
typedef struct ashlar_change {
  int kind;  // ASHLAR_CHANGE_*
  const char* path;
  const char* json;
} ashlar_change;

// The JSON text at a path such as "$.address.city".
ashlar_status ashlar_get_path(ashlar_db* db, const ashlar_snapshot* snapshot, const void* key,
                              size_t key_size, const char* path, char** json);
// Applies all of the changes in order, or none.
ashlar_status ashlar_update(ashlar_db* db, const void* key, size_t key_size,
                            const ashlar_change* changes, size_t change_count,
                            const ashlar_write_options* options);

// --- Indexes; see ashlar/index.h -----------------------------------------------------------------

typedef struct ashlar_field {
  const char* path;
  bool descending;
} ashlar_field;

typedef struct ashlar_index_options {
  bool unique;
  bool sparse;
  bool background;        // return once the build has started
  const char* where;      // index only the documents that match this filter
  const char* collation;  // an ICU locale
} ashlar_index_options;

ashlar_status ashlar_create_index(ashlar_db* db, const char* name, const void* prefix,
                                  size_t prefix_size, const ashlar_field* fields,
                                  size_t field_count, const ashlar_index_options* options);
ashlar_status ashlar_drop_index(ashlar_db* db, const char* name);
ashlar_status ashlar_rebuild_index(ashlar_db* db, const char* name);
// A JSON array with an object for each index: name, prefix, fields (path, descending), unique,
// sparse, where, collation, state, documents_done, documents_total, entries and message.
ashlar_status ashlar_indexes(ashlar_db* db, char** json);

// --- Queries; see ashlar/query.h -----------------------------------------------------------------

// A query reads the documents under `prefix` that match `filter`, which is text (age > 30) or JSON
// ({"age": {"$gt": 30}}). The filter is optional in reads. In writes, "" selects all documents.
typedef struct ashlar_query_options {
  const ashlar_field* sort;
  size_t sort_count;
  uint64_t limit;  // 0: no limit
  uint64_t skip;
  const char* const* fields;  // return only these fields; NULL: all; otherwise a count of 0: none
  size_t field_count;
  const char* const* without;  // return all but these fields
  size_t without_count;
  bool keys_only;
  const char* after;       // from ashlar_cursor_resume_token
  const char* plan;        // overrides the planner: "scan", "index NAME"
  const char* collation;   // an ICU locale for `sort`
  bool upsert;             // ashlar_update_where inserts a document if none matches
  const void* upsert_key;  // its key; empty: the prefix and its _id, or generated digits
  size_t upsert_key_size;
  // Called periodically; false stops the query with ASHLAR_ABORTED. The context must stay valid
  // until the query's cursor is freed.
  bool (*progress)(void* context, uint64_t examined);
  void* progress_context;
} ashlar_query_options;

enum {
  ASHLAR_AGGREGATE_COUNT = 0,  // takes no `field`
  ASHLAR_AGGREGATE_SUM = 1,
  ASHLAR_AGGREGATE_AVERAGE = 2,
  ASHLAR_AGGREGATE_MINIMUM = 3,
  ASHLAR_AGGREGATE_MAXIMUM = 4
};
typedef struct ashlar_aggregate {
  int kind;  // ASHLAR_AGGREGATE_*
  const char* field;
  const char* name;  // in the result; optional
} ashlar_aggregate;

typedef struct ashlar_grouping {
  const char* const* by;
  size_t by_count;
  const ashlar_aggregate* aggregates;
  size_t aggregate_count;
} ashlar_grouping;

ashlar_status ashlar_find(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                          size_t prefix_size, const char* filter,
                          const ashlar_query_options* options, ashlar_cursor** cursor);
// For a cursor of ashlar_find: the `after` that continues after the last document returned.
// ASHLAR_NOT_FOUND if the query found none, and ASHLAR_INVALID_ARGUMENT if none was read yet.
ashlar_status ashlar_cursor_resume_token(ashlar_cursor* cursor, char** token);
ashlar_status ashlar_count_where(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                                 size_t prefix_size, const char* filter,
                                 const ashlar_query_options* options, uint64_t* count);
// The entries of the next two have an empty key, and a JSON text as their value.
ashlar_status ashlar_distinct(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                              size_t prefix_size, const char* field, const char* filter,
                              const ashlar_query_options* options, ashlar_cursor** cursor);
ashlar_status ashlar_group(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                           size_t prefix_size, const ashlar_grouping* grouping, const char* filter,
                           const ashlar_query_options* options, ashlar_cursor** cursor);
// Runs the query, and describes its plan and cost as JSON.
ashlar_status ashlar_explain(ashlar_db* db, const ashlar_snapshot* snapshot, const void* prefix,
                             size_t prefix_size, const char* filter,
                             const ashlar_query_options* options, char** json);
// The next two are atomic, and `count` is optional. `update` is a JSON merge patch, or uses
// operators such as $set and $inc.
ashlar_status ashlar_update_where(ashlar_db* db, const void* prefix, size_t prefix_size,
                                  const char* filter, const char* update,
                                  const ashlar_query_options* options, uint64_t* count);
ashlar_status ashlar_delete_where(ashlar_db* db, const void* prefix, size_t prefix_size,
                                  const char* filter, const ashlar_query_options* options,
                                  uint64_t* count);
// Changes the first match, and returns its key and new document. ASHLAR_NOT_FOUND for none.
ashlar_status ashlar_update_one(ashlar_db* db, const void* prefix, size_t prefix_size,
                                const char* filter, const char* update,
                                const ashlar_query_options* options, char** key, size_t* key_size,
                                char** json);
// The words of a UTF-8 text as a JSON array; see words() in ashlar/query.h.
ashlar_status ashlar_words(const char* text, char** json);

// --- Changes of any number of documents; see ashlar/batch_job.h ----------------------------------

typedef struct ashlar_batch_job_options {
  const char* job;  // a name, under which the job is remembered after its end
  // Called periodically; false stops the job with ASHLAR_ABORTED, and the same call resumes it.
  bool (*progress)(void* context, uint64_t changed);
  void* progress_context;
} ashlar_batch_job_options;

// As ashlar_update_where and ashlar_delete_where, but in many commits.
ashlar_status ashlar_update_where_in_batches(ashlar_db* db, const void* prefix, size_t prefix_size,
                                             const char* filter, const char* update,
                                             const ashlar_batch_job_options* options,
                                             uint64_t* count);
ashlar_status ashlar_delete_where_in_batches(ashlar_db* db, const void* prefix, size_t prefix_size,
                                             const char* filter,
                                             const ashlar_batch_job_options* options,
                                             uint64_t* count);
// A JSON array with an object for each job: name, description, changed and finished.
ashlar_status ashlar_batch_jobs(ashlar_db* db, char** json);
ashlar_status ashlar_remove_batch_job(ashlar_db* db, const char* name);

// --- Transactions; see ashlar/transaction.h ------------------------------------------------------

enum { ASHLAR_ISOLATION_SERIALIZABLE = 0, ASHLAR_ISOLATION_SNAPSHOT = 1 };
typedef struct ashlar_txn_options {
  int isolation;   // ASHLAR_ISOLATION_*
  int durability;  // ASHLAR_DURABILITY_*
  bool read_only;
  bool immediate_uniqueness;  // check unique indexes at each write instead of at the commit
  int64_t age_limit_ms;       // older transactions fail with ASHLAR_ABORTED; 0: no limit
  const char* owner;          // shown in the statistics
} ashlar_txn_options;

ashlar_status ashlar_txn_begin(ashlar_db* db, const ashlar_txn_options* options, ashlar_txn** txn);
// Commit and rollback end the transaction but do not free it. After that, calls on it and on its
// cursors are ASHLAR_INVALID_ARGUMENT, except that a rollback does nothing.
//   ASHLAR_CONFLICT  nothing was written; run the transaction again.
ashlar_status ashlar_txn_commit(ashlar_txn* txn);
ashlar_status ashlar_txn_rollback(ashlar_txn* txn);
// Rolls back if the transaction is still open.
void ashlar_txn_free(ashlar_txn* txn);
ashlar_status ashlar_txn_savepoint(ashlar_txn* txn, const char* name);
ashlar_status ashlar_txn_rollback_to(ashlar_txn* txn, const char* name);

// Runs `body` in a transaction, and commits if it returns ASHLAR_OK. After a conflict it runs the
// body again, up to 100 times. Any other error code rolls back and is returned; a number that is
// no error code becomes ASHLAR_ABORTED. The library owns `txn`, which is valid during the body.
// The calls that the body's thread makes on `db` join the transaction, and a nested
// ashlar_transact() is a savepoint.
ashlar_status ashlar_transact(ashlar_db* db, const ashlar_txn_options* options,
                              ashlar_status (*body)(void* context, ashlar_txn* txn), void* context);
// Runs `body`, and returns its outcome in the same way. Its calls on `db` join no transaction.
ashlar_status ashlar_outside(ashlar_db* db, ashlar_status (*body)(void* context), void* context);

// The calls above, in a transaction. Reads see the transaction's own writes.
ashlar_status ashlar_txn_set(ashlar_txn* txn, const void* key, size_t key_size, const void* value,
                             size_t value_size, int64_t ttl_ms);
ashlar_status ashlar_txn_get(ashlar_txn* txn, const void* key, size_t key_size, char** value,
                             size_t* value_size);
ashlar_status ashlar_txn_exists(ashlar_txn* txn, const void* key, size_t key_size, bool* exists);
ashlar_status ashlar_txn_delete(ashlar_txn* txn, const void* key, size_t key_size);
ashlar_status ashlar_txn_delete_range(ashlar_txn* txn, const void* from, size_t from_size,
                                      const void* to, size_t to_size);
ashlar_status ashlar_txn_increment(ashlar_txn* txn, const void* key, size_t key_size, int64_t delta,
                                   int64_t ttl_ms, int64_t* sum);
ashlar_status ashlar_txn_compare_and_set(ashlar_txn* txn, const void* key, size_t key_size,
                                         const void* expected, size_t expected_size,
                                         const void* desired, size_t desired_size, int64_t ttl_ms,
                                         bool* swapped);
ashlar_status ashlar_txn_ttl(ashlar_txn* txn, const void* key, size_t key_size, int64_t* ttl_ms);
ashlar_status ashlar_txn_expire_at(ashlar_txn* txn, const void* key, size_t key_size,
                                   int64_t unix_ms);
ashlar_status ashlar_txn_persist(ashlar_txn* txn, const void* key, size_t key_size);
ashlar_status ashlar_txn_range(ashlar_txn* txn, const void* from, size_t from_size, const void* to,
                               size_t to_size, const ashlar_range_options* options,
                               ashlar_cursor** cursor);
ashlar_status ashlar_txn_prefix(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                const ashlar_range_options* options, ashlar_cursor** cursor);
ashlar_status ashlar_txn_keys(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                              const ashlar_range_options* options, ashlar_cursor** cursor);
ashlar_status ashlar_txn_count(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                               uint64_t* count);
ashlar_status ashlar_txn_write(ashlar_txn* txn, const ashlar_batch* batch);
ashlar_status ashlar_txn_get_path(ashlar_txn* txn, const void* key, size_t key_size,
                                  const char* path, char** json);
ashlar_status ashlar_txn_update(ashlar_txn* txn, const void* key, size_t key_size,
                                const ashlar_change* changes, size_t change_count);
ashlar_status ashlar_txn_find(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                              const char* filter, const ashlar_query_options* options,
                              ashlar_cursor** cursor);
ashlar_status ashlar_txn_count_where(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                     const char* filter, const ashlar_query_options* options,
                                     uint64_t* count);
ashlar_status ashlar_txn_distinct(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                  const char* field, const char* filter,
                                  const ashlar_query_options* options, ashlar_cursor** cursor);
ashlar_status ashlar_txn_group(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                               const ashlar_grouping* grouping, const char* filter,
                               const ashlar_query_options* options, ashlar_cursor** cursor);
ashlar_status ashlar_txn_explain(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                 const char* filter, const ashlar_query_options* options,
                                 char** json);
ashlar_status ashlar_txn_update_where(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                      const char* filter, const char* update,
                                      const ashlar_query_options* options, uint64_t* count);
ashlar_status ashlar_txn_update_one(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                    const char* filter, const char* update,
                                    const ashlar_query_options* options, char** key,
                                    size_t* key_size, char** json);
ashlar_status ashlar_txn_delete_where(ashlar_txn* txn, const void* prefix, size_t prefix_size,
                                      const char* filter, const ashlar_query_options* options,
                                      uint64_t* count);

// --- Maintenance, statistics and backups; see ashlar/backup.h ------------------------------------

ashlar_status ashlar_sync(ashlar_db* db);
ashlar_status ashlar_flush(ashlar_db* db);
ashlar_status ashlar_compact(ashlar_db* db);
// Checks every file, index and collection. ASHLAR_CORRUPTION lists the problems in its message.
ashlar_status ashlar_verify(ashlar_db* db);
// Whether a read-only database must be reopened to see the newest commits.
ashlar_status ashlar_is_outdated(ashlar_db* db, bool* outdated);
// One JSON object with the fields of ashlar/statistics.h.
ashlar_status ashlar_statistics(ashlar_db* db, char** json);

typedef struct ashlar_backup_info {
  uint64_t number;    // 1, 2 and so on
  uint64_t taken_us;  // Unix time
  uint64_t last_sequence;
  uint64_t database_id;
  uint64_t files;
  uint64_t bytes;
  uint64_t new_bytes;  // not shared with earlier backups; set by ashlar_backup only
} ashlar_backup_info;

typedef struct ashlar_restore_options {
  uint64_t number;          // 0: the latest backup
  uint64_t to_us;           // replay the archived WAL up to this Unix time; 0: all of a named one
  const char* log_archive;  // NULL: the folder "log" in the backup folder
  size_t memory_budget;
} ashlar_restore_options;

// Copies the database to a new folder, which can be opened directly.
ashlar_status ashlar_checkpoint(ashlar_db* db, const char* destination);
// Adds an incremental backup to `folder`. `info` is optional.
ashlar_status ashlar_backup(ashlar_db* db, const char* folder, ashlar_backup_info* info);
// Oldest first. Free the array with ashlar_free.
ashlar_status ashlar_list_backups(const char* folder, ashlar_backup_info** backups, size_t* count);
// Reads every backup. ASHLAR_CORRUPTION lists the problems in its message.
ashlar_status ashlar_verify_backups(const char* folder);
// Builds a database in the new folder `destination`. `info` is optional.
// ASHLAR_INVALID_ARGUMENT if the archived WAL ends before `to_us`, unless that is UINT64_MAX.
ashlar_status ashlar_restore_backup(const char* folder, const char* destination,
                                    const ashlar_restore_options* options,
                                    ashlar_backup_info* info);

#ifdef __cplusplus
}
#endif
#pragma GCC visibility pop

#endif
