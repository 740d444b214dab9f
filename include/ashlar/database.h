// A database of byte strings, whose calls return errors. Applications that store JSON documents
// start with ashlar/ashlar.h.
//
//   auto db = ashlar::Database::open("pets").value();
//   ashlar::Status status = db->set("cat:1", "Tom");
//   db->get("cat:1").value();                       // "Tom"
//   for (const auto& [key, value] : db->prefix("cat:")) …
//
// Keys and values are byte strings of any content: keys of 1 to 65,536 bytes, values of 0 to 2^30
// bytes. Keys are ordered as unsigned bytes.
//
// A key may instead hold a collection that ashlar-server wrote: a hash, list, set, sorted set or
// stream. Calls that need its value fail with kWrongType: get, get_pinned, get_many, get_path,
// update, increment and compare_and_set. Ranges, counts, indexes and queries skip it. All other
// calls treat it like any key: set replaces it, and expire and persist change only its expiry.
//
// Threads: any number may use one Database at once, without locks of their own.
// Forks:   a child process may not use what its parent opened: writes, backups and checkpoints end
//          in kReadOnly, reads may wait for ever, destroying the Database does nothing. It can open
//          the folder itself once the parent has closed it. A database from connect() stays usable.
// Ends:    destructors of static and thread_local objects may call a Database, and own one. If
//          nobody destroys it, its work in the background goes on beside the end of the process,
//          and may crash there while it builds an index; nothing is lost by that.
// Errors:  besides those that a function names, any call may end in kIoError or kCorruption when
//          the disk misbehaves, and any write in kReadOnly or kNoSpace; see ashlar/status.h.
// Memory:  if the allocator has none left, std::bad_alloc passes from the call that needed it to
//          its caller. Everything stays usable; a write that was on its way to the log may be there
//          or not, wholly, once the database is opened anew, and until then writes end in
//          kReadOnly. Work in the background ends in kOutOfMemory, as seen by flush() and the other
//          calls that wait for it, and is tried again.
// Misuse:  a null pointer for a Text throws an ashlar::Error, much as it would in std::string.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/backup.h"
#include "ashlar/batch.h"
#include "ashlar/changes.h"
#include "ashlar/collection.h"
#include "ashlar/connect.h"
#include "ashlar/index.h"
#include "ashlar/options.h"
#include "ashlar/query.h"
#include "ashlar/range.h"
#include "ashlar/result.h"
#include "ashlar/snapshot.h"
#include "ashlar/statistics.h"
#include "ashlar/status.h"
#include "ashlar/transaction.h"
#include "ashlar/update.h"
#include "ashlar/value.h"

#pragma GCC visibility push(default)
namespace ashlar {

// Progress of a long call. Return false to stop it; it then ends in kAborted.
using Progress = std::function<bool(uint64_t done, uint64_t total)>;

// What verify() has read.
struct VerifyReport {
  uint64_t files = 0;
  uint64_t bytes = 0;
  uint64_t entries = 0;
  // One line for each thing found wrong, with file and offset; empty when all is well.
  std::vector<std::string> problems;
};

// 24 hexadecimal digits that sort by the time of the call, and rise within a process. Between hosts
// their order is as good as the clocks. They are not secret: only 44 bits are random.
std::string new_id();

class Database {
  // Text is a std::string_view or a path, Keys any range of texts, and Integer an int64_t.
  using Text = argument_internal::Text;
  using FilterText = argument_internal::FilterText;
  using OptionalText = argument_internal::OptionalText;
  using Keys = argument_internal::Keys;
  using Integer = argument_internal::Integer;

 public:
  // Opens the database in the folder `path`, and replays the part of its log that is not in tables
  // yet, also after a clean close, which usually does not flush. Blocks for that time.
  //   kNotFound         there is none, and create_if_missing is off.
  //   kBusy             another process still writes after `lock_wait`; the message names its id.
  //   kInvalidArgument  the folder holds other files and no database, or an option is out of range.
  //                     Hidden files, lost+found and the like do not count. Or `path` is a URL.
  //   kCorruption       a file is damaged or missing; the message says which, and where.
  //   kUnsupported      written by a newer version.
  static Result<std::unique_ptr<Database>> open(Text path, const Options& options = {});

  // Connects to a folder that any number of processes share, or to a server's URL; see
  // ashlar/connect.h. It has the errors of open(), and:
  //   kBusy             a process holds the folder through open(), or its holder does not answer.
  //   kInvalidArgument  the URL is malformed, or the server refuses the login.
  //   kIoError          the server cannot be reached, or the folder may not be written.
  static Result<std::unique_ptr<Database>> connect(Text target, const ConnectOptions& options = {});

  struct MemoryOptions {
    // Bytes that the stored data, the indexes and the write-ahead log may take; at least 4 MiB.
    // Unset: a quarter of the memory that the process may use.
    std::optional<uint64_t> size_limit{};
    // As Options::memory_budget, in addition to the size limit. Unset: a quarter of that limit, and
    // at least Options::kMinimumMemoryBudget.
    std::optional<std::size_t> memory_budget{};
    Logger logger{};
    EventListener listener{};
  };
  // Creates an empty database that has no files, and ends with this object. Every call works as on
  // a folder, but no durability keeps the data; checkpoint() and backup() save them to disk. At the
  // size limit, writes fail with kNoSpace, while reads and deletions go on. path() is ":memory:".
  //   kInvalidArgument  an option is out of range.
  static Result<std::unique_ptr<Database>> memory(const MemoryOptions& options);
  static Result<std::unique_ptr<Database>> memory();

  // Waits for background work to end, flushes if most of the WAL is dead, and gives up the folder;
  // everything acknowledged is on disk then.
  // If a range, feed, pinned value or open transaction is left, the database is only synced,
  // with a warning. It stays open until the last of them is gone, and Options::logger, listener and
  // env must live that long.
  ~Database();
  // Destroys the database and returns what the destructor can only report to Options::logger and
  // Options::listener: that acknowledged writes may be lost. Ok for a null pointer.
  //   kIoError   the last writes could not be synced; or the folder, or a file that the database
  //              needs, was moved, removed or replaced while it was open.
  //   kReadOnly  an earlier failure, which the message names, had already stopped all writes.
  static Status close(std::unique_ptr<Database> database);
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // --- One key ---------------------------------------------------------------------------------

  // Returns once the write has the durability asked for.
  //   kTooLarge         key over 64 KiB or value over 1 GiB; or beyond the limits of an index.
  //   kDuplicate        a unique index has the document's values already, from another key.
  //   kInvalidArgument  empty key, or a negative ttl.
  Status set(Text key, Text value, const WriteOptions& options = {});

  // Stores the value under the prefix and a new_id(), and returns that key.
  Result<std::string> add(Text prefix, Text value, const WriteOptions& options = {});
  // Stores the value only if the key is new, and returns whether it did.
  Result<bool> insert(Text key, Text value, const WriteOptions& options = {});

  // kNotFound when there is no such key, or it has expired.
  Result<std::string> get(Text key, const ReadOptions& options = {}) const;
  // The same into a string whose capacity is reused; `*value` is unspecified after an error.
  Status get(Text key, std::string* value, const ReadOptions& options = {}) const;
  // The same without a copy where the engine can: the value stays in the engine's memory, pinned.
  // That is quicker from some KiB on; values of less than 1 KiB are copied nevertheless.
  Result<PinnedValue> get_pinned(Text key, const ReadOptions& options = {}) const;

  // Succeeds whether the key is there or not.
  Status del(Text key, const WriteOptions& options = {});

  Result<bool> exists(Text key, const ReadOptions& options = {}) const;

  // Reads a whole hash, list, set or sorted set that ashlar-server wrote.
  //   kNotFound   there is no such key.
  //   kWrongType  the key holds a plain value or a stream.
  Result<CollectionValue> get_collection(Text key, const ReadOptions& options = {}) const;

  // --- Many keys -------------------------------------------------------------------------------

  // The values of these keys as they were at one moment, in the keys' order; nullopt for one that
  // is not there. In less time than as many calls of get(), as the keys wait for memory together.
  //   kTooLarge         a key over 64 KiB.
  //   kInvalidArgument  an empty key.
  Result<std::vector<std::optional<std::string>>> get_many(const Keys& keys,
                                                           const ReadOptions& options = {}) const;
  // The same into strings whose capacity is reused; `*values` is unspecified after an error.
  Status get_many(const Keys& keys, std::vector<std::optional<std::string>>* values,
                  const ReadOptions& options = {}) const;

  // Entries with from <= key < to; an empty `to` means no upper bound. With `reverse`, from the
  // largest down.
  EntryRange range(Text from, Text to, const RangeOptions& options = {}) const;
  // Entries whose key begins with `prefix`; an empty prefix means all.
  EntryRange prefix(Text prefix, const RangeOptions& options = {}) const;
  // Only the keys of those entries: db->keys("user:").to_vector().
  KeyRange keys(Text prefix, const RangeOptions& options = {}) const;

  // Number of live keys that begin with `prefix`.
  Result<uint64_t> count(Text prefix = {}, const ReadOptions& options = {}) const;
  // Number of live keys in [from, to).
  Result<uint64_t> count_range(Text from, Text to, const ReadOptions& options = {}) const;

  // Applies the batch as a whole: after a crash all of it is there, or nothing.
  Status write(const Batch& batch, const WriteOptions& options = {});

  // Deletes every key in [from, to) in one step, whose cost does not depend on their number, unless
  // an index covers some of them and others beside: then each of those documents is read.
  //   kInvalidArgument  `to` is not empty and lies before `from`. An empty `to`: to the last key.
  //   kTooLarge         a bound has more than 65,537 bytes; or, with indexes, there are more
  //                     entries than fit into one commit; or an older snapshot keeps range
  //                     deletions that take a quarter of the memory budget. Nothing was deleted.
  Status del_range(Text from, Text to, const WriteOptions& options = {});

  // --- Read, decide, write: as one atomic step ---------------------------------------------------

  // Adds `delta` to a value that is a decimal integer, as text; a missing key counts as 0. Returns
  // the sum. `options.ttl` is that of a key which this makes, a remaining time to live is kept: so
  // a counter that is incremented with one ends that long after its first increment.
  //   kInvalidArgument  the value is no 64-bit integer, the sum would overflow, or a negative ttl.
  Result<int64_t> increment(Text key, Integer delta = 1, const WriteOptions& options = {});

  // Stores `desired` (nullopt: deletes) if the value now equals `expected` (nullopt: no such key).
  // Returns whether it did.
  Result<bool> compare_and_set(Text key, OptionalText expected, OptionalText desired,
                               const WriteOptions& options = {});

  // --- Transactions ------------------------------------------------------------------------------

  // Begins a transaction, which calls on the database do not join; see ashlar/transaction.h.
  Transaction begin(const TransactionOptions& options = {});

  // Runs `body(Transaction&)`, which returns a Status or a Result, and commits if that is ok. After
  // a conflict it is run again, up to 100 times, each behind a random pause of at most 20 ms; then
  // the last kConflict is returned. Any other error of the body rolls back and is returned. A body
  // that ends the transaction itself, by commit() or rollback(), leaves nothing to commit: what it
  // returns is the result. It must have no other effect than on the transaction and what it
  // returns.
  // The calls that the body's thread makes on this database join the transaction, unless they name
  // a snapshot. Inside another transaction it is a savepoint with that one's isolation, and only
  // the outermost commits or retries. ashlar/retry.h has its steps.
  template <typename Body, typename Outcome = std::invoke_result_t<Body&, Transaction&>,
            bool kHasStatus = argument_internal::HasStatus<Outcome>>
  std::conditional_t<kHasStatus, Outcome, Status> transact(Body&& body,
                                                           const TransactionOptions& options = {}) {
    static_assert(kHasStatus,
                  "the body of transact() must return a Status or a Result, so that an error rolls "
                  "back; with ashlar/ashlar.h it may return anything");
    if constexpr (kHasStatus) {
      std::optional<Outcome> result;
      Status done = run_attempts(options, [&](Transaction& transaction) {
        result.emplace(body(transaction));
        return status_of(*result);
      });
      if (!done.ok()) return done;
      return *std::move(result);
    } else {
      return {};
    }
  }

  // Returns body(). Its calls on this database join no transaction, so a rollback keeps them.
  template <typename Body>
  auto outside(Body&& body) const {
    if constexpr (std::is_void_v<std::invoke_result_t<Body&>>) {
      run_outside([&] { body(); });
    } else {
      std::optional<std::remove_cvref_t<std::invoke_result_t<Body&>>> result;
      run_outside([&] { result.emplace(body()); });
      return *std::move(result);
    }
  }

  // The simple form, bound to the calling thread: from begin_transaction() to commit() or
  // rollback() every call of this thread on this database that names no snapshot is part of the
  // transaction, but for begin(). One that its thread leaves open is rolled back when another
  // thread begins one. The commit has the strongest durability that it or a write asks for.
  // If the thread's end or closing the database discards writes, a line goes to Options::logger, or
  // to standard error without one.
  //   kInvalidArgument  this thread has a transaction open already; or, for the others, has none.
  Status begin_transaction(const TransactionOptions& options = {});
  Status commit();
  Status rollback();
  Status savepoint(std::string_view name);
  Status rollback_to(std::string_view name);

  // --- Parts of JSON documents -------------------------------------------------------------------

  // What is at a path ($.address.city; see ashlar/update.h), as JSON.
  //   kNotFound         no such key, or nothing at the path.
  //   kInvalidArgument  the value is no JSON, or the path is wrong.
  Result<std::string> get_path(Text key, Text path, const ReadOptions& options = {}) const;
  // Changes parts of a document, as one atomic step. A remaining time to live is kept;
  // `options.ttl` is that of a key which an upsert creates.
  //   kNotFound         no such key, unless the update is an upsert.
  //   kInvalidArgument  the value is no JSON, or a change is wrong or does not fit the document, or
  //                     a negative ttl, or a ttl without an upsert.
  Status update(Text key, const Update& update, const WriteOptions& options = {});

  // --- Indexes over JSON documents; see ashlar/index.h ------------------------------------------

  // Makes an index, in the background, while writes go on; it goes on when the database is opened
  // again. Returns once it is complete, unless options.wait is off.
  //   kInvalidArgument  there is an index of this name; or a path, filter or collation is wrong.
  //   kDuplicate        unique, and two documents have the same values: the message names them. The
  //                     index stays in the list as failed. (Not if options.wait is off.)
  //   kTooLarge         a document goes beyond an index's limits; stays in the list as failed too.
  Status create_index(std::string_view name, const IndexOptions& options);
  // Ends an index, complete or not, and gives its space back. kNotFound for none of that name.
  Status drop_index(std::string_view name);
  // Builds an index anew, as create_index did: one that failed, or in which verify() found
  // problems. Queries use it again once it is complete. kNotFound for none of that name.
  Status rebuild_index(std::string_view name);
  Result<std::vector<IndexInfo>> indexes() const;

  // --- Queries over JSON documents; see ashlar/query.h ------------------------------------------

  // The documents whose key begins with `prefix` that match the filter, in either of its spellings.
  // A failure is the range's status: kInvalidArgument, with the place, for a filter or option that
  // is wrong.
  DocumentRange find(Text prefix, FilterText filter, const QueryOptions& options = {}) const;
  // The first of them; kNotFound for none.
  Result<Document> find_one(Text prefix, FilterText filter, const QueryOptions& options = {}) const;
  // How many there are, after skip and limit.
  Result<uint64_t> count_where(Text prefix, FilterText filter,
                               const QueryOptions& options = {}) const;
  // How many have each of the values of distinct(), in their order.
  Result<std::vector<ValueCount>> count_by(Text prefix, Text field, Text filter = {},
                                           const QueryOptions& options = {}) const;
  // The different values of a field, in their order; elements of arrays each on their own, a
  // missing value as null. `skip` and `limit` count the documents that match, not the values: with
  // a limit of 10 the values of ten documents are looked at. Sorting, projection and resume tokens
  // do not apply.
  JsonRange distinct(Text prefix, Text field, Text filter = {},
                     const QueryOptions& options = {}) const;
  // One JSON object for each group, in the order of the groups' values. Of the options the same is
  // true: `skip` and `limit` count documents, not groups.
  JsonRange group(Text prefix, const Grouping& grouping, Text filter = {},
                  const QueryOptions& options = {}) const;
  // Changes the documents found, all of them in one transaction, and returns their number. `update`
  // is a merge patch, {"city": "Rome", "old": null}, or has MongoDB's operators, such as $set,
  // $inc and $pull (docs/reference/QUERIES.md). Times to live stay. See also QueryOptions::upsert.
  // The filter must not be blank: {} matches all.
  //   kTooLarge  more than fits into one commit; nothing was changed.
  //   kConflict  others changed matching documents during each attempt: a hundred, or about five
  //              seconds of long ones.
  Result<uint64_t> update_where(Text prefix, Text filter, Text update,
                                const QueryOptions& options = {});
  // Changes the first one atomically, and returns its new form; kNotFound for none.
  Result<Document> update_one(Text prefix, Text filter, Text update,
                              const QueryOptions& options = {});
  // Deletes them, as update_where() changes them.
  Result<uint64_t> delete_where(Text prefix, Text filter, const QueryOptions& options = {});
  // Runs find() to its end and tells how.
  Result<Explanation> explain(Text prefix, Text filter, const QueryOptions& options = {}) const;

  // --- Time to live ------------------------------------------------------------------------------

  // Time left; nullopt for a key that never expires; kNotFound for none.
  Result<std::optional<std::chrono::milliseconds>> ttl(Text key,
                                                       const ReadOptions& options = {}) const;
  // The exact expiry time, in milliseconds since 1970; otherwise as ttl(). See Batch::set_until().
  Result<std::optional<uint64_t>> expires_at_ms(Text key, const ReadOptions& options = {}) const;
  // Makes the key permanent; kNotFound for none.
  Status persist(Text key, const WriteOptions& options = {});
  // Lets the key expire at `at`; a moment that has passed deletes it. kNotFound for none.
  Status expire(Text key, std::chrono::system_clock::time_point at,
                const WriteOptions& options = {});

  // --- Moments -----------------------------------------------------------------------------------

  // If a connection cannot take one, its sequence is UINT64_MAX and its reads return the error.
  Snapshot snapshot() const;

  // The commits from now on, or after a token or snapshot; see ashlar/changes.h. The first feed of
  // a database that is open for writing raises its format version, and starts
  // Options::log_retention.
  //   kNotFound         the token is too old: the WAL no longer has the commits after it.
  //   kInvalidArgument  the token is malformed, or names a state that this database has never had.
  Result<ChangeFeed> changes(const ChangeOptions& options = {}) const;

  // --- Care --------------------------------------------------------------------------------------

  // Writes what is in memory to tables; returns when it is on disk.
  Status flush();
  // Waits until everything acknowledged so far is on stable storage.
  Status sync();
  // Merges everything into settled tables and drops what no snapshot needs. Blocks; writes go on.
  // kCorruption names a damaged file that it had to leave as it is; other files were merged.
  Status compact();
  // Waits until no flush or compaction is running or due. Beside others who write without a pause
  // there is always one.
  Status wait_for_background();
  // Reads every byte of every file, checks every checksum and ordering rule, and compares every
  // index with its documents and every collection with its head, beside writers. Problems are
  // listed in the report; an error means that the check itself could not be done.
  Result<VerifyReport> verify(const Progress& progress = {}) const;

  // Makes a copy of the database as it is now in the folder `destination`, which must not exist and
  // appears when it is complete. It can be opened as it is, as a database of its own. Tables and
  // value files are linked where the file system can, so that it takes little time and room;
  // writers go on meanwhile.
  // An existing folder is accepted if it holds lost+found or hidden files, and nothing else.
  //   kInvalidArgument  there is something else called `destination`.
  //   kBusy             opened read-only, and the writer took files away: open anew, try again.
  Status checkpoint(Text destination) const;

  // Adds a backup of the database as it is now to the backup folder; see ashlar/backup.h. Copies
  // only what no earlier backup there has.
  //   kInvalidArgument  a database lies in the folder itself.
  //   kBusy             another backup into it is under way; or as of checkpoint().
  //   kCorruption       a file to be copied is damaged, as the message says; the earlier backups
  //                     stay.
  Result<BackupInfo> backup(Text folder) const;

  // Of one that was opened read-only: whether the folder has to be opened anew to see everything
  // that was committed before this call. Also true when in doubt, or if only files have changed.
  // Takes much less time than opening.
  bool is_outdated() const;

  // If a connection fails, `writable` is false and `state` has the error.
  Statistics statistics() const;
  // The folder, or the URL without its password.
  const std::string& path() const;

 private:
  friend struct DatabaseInternals;
  struct ASHLAR_HIDDEN Parts;

  explicit Database(std::unique_ptr<Parts> parts);
  // Gives up the leases. If others still hold some, it syncs and returns the outcome.
  std::optional<Status> leave_to_leases();
  void run_outside(const std::function<void()>& body) const;
  Status run_attempts(const TransactionOptions& options,
                      const std::function<Status(Transaction&)>& body);

  std::shared_ptr<Parts> parts_;
  std::vector<std::shared_ptr<void>> leases_;  // see DatabaseInternals::lease()
};

}  // namespace ashlar
#pragma GCC visibility pop
