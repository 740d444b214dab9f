// Several reads and writes as one step: all of it happens, at one moment, or nothing does.
//
//   Status pay(Database& db) {
//     Transaction tx = db.begin();
//     Result<int64_t> payer = tx.increment("account:1", -50);
//     if (!payer.ok()) return payer.status();                    // tx rolls back as it goes
//     if (*payer < 0) return Status::aborted("account:1 has too little");
//     Result<int64_t> payee = tx.increment("account:2", 50);
//     if (!payee.ok()) return payee.status();
//     return tx.commit();                                        // kConflict: others were first
//   }
//
// A call that fails leaves the transaction open, with all that was written before: commit() would
// still write that.
//
// db->transact(body) does the same around a body that only reads and writes: it commits if the body
// returns ok, rolls back if not, and runs it again after a conflict.
//
// A transaction reads the moment at which it began, and its own writes. Nothing waits for a lock;
// what it read is compared with what others committed when it commits (optimistic concurrency
// control with backward validation: Härder, "Observations on optimistic concurrency control
// schemes", 1984).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/batch.h"
#include "ashlar/collection.h"
#include "ashlar/options.h"
#include "ashlar/query.h"
#include "ashlar/range.h"
#include "ashlar/result.h"
#include "ashlar/update.h"

namespace ashlar::api {
class TransactionBackend;  // internal, so not exported
}

#pragma GCC visibility push(default)
namespace ashlar {

enum class Isolation : unsigned char {
  // As if transactions ran one after the other, in the order of their commits, and each wholly
  // between its beginning and the end of its commit.
  kSerializable,
  // Only writes are compared: two transactions may each read what the other one writes.
  kSnapshot,
};

struct TransactionOptions {
  Isolation isolation = Isolation::kSerializable;
  // Writes are refused; never conflicts, and commit() does nothing. Costs what a snapshot costs.
  bool read_only = false;
  // Unset: the database's own setting.
  std::optional<Durability> durability{};
  // Every call fails with kAborted once the transaction is this old; zero: no limit.
  std::chrono::milliseconds age_limit{0};
  // Shown in the statistics while the transaction is open.
  std::string owner{};
  // Checks unique indexes after each call instead of at commit(). A call that leaves two documents
  // with the same values then fails with kDuplicate and is undone, and the transaction stays open.
  bool immediate_uniqueness = false;
};

// Movable; rolls back when it goes out of scope. Memory: in proportion to what it read and wrote.
// Until it ends, it keeps the database open.
//
// Functions that Database has, too, mean the same here and have the same errors, besides:
//   kInvalidArgument  the transaction has ended, or is read-only and this is a write.
//   kAborted          it is older than its age limit.
//   kTooLarge         it has opened a range, and its earlier writes exceed one commit.
// kDuplicate comes from commit(), unless TransactionOptions::immediate_uniqueness is set.
// Reads judge expiry by the clock as it was when the transaction began, and ttl() is the time that
// was left then. It conflicts if an entry that it has read expires before commit(). If it has read
// the entry only in a scan that has no limit and has reached its end, it conflicts only if it
// renews that entry; ashlar/retry.h has a further exception. The time to live of what it
// writes begins with the write.
//
// Threads: one at a time.
class Transaction {
  // Text is a std::string_view or a path, Keys any range of texts, Flag a bool, and Integer an
  // int64_t.
  using Text = argument_internal::Text;
  using FilterText = argument_internal::FilterText;
  using OptionalText = argument_internal::OptionalText;
  using Keys = argument_internal::Keys;
  using Flag = argument_internal::Flag;
  using Integer = argument_internal::Integer;

 public:
  explicit Transaction(std::shared_ptr<api::TransactionBackend> backend);
  Transaction(Transaction&&) noexcept;
  Transaction& operator=(Transaction&&) noexcept;
  ~Transaction();

  Status set(Text key, Text value, std::chrono::milliseconds ttl = std::chrono::milliseconds{0});
  Result<std::string> add(Text prefix, Text value, std::chrono::milliseconds ttl = {});
  Result<bool> insert(Text key, Text value, std::chrono::milliseconds ttl = {});
  Result<std::string> get(Text key);
  Status get(Text key, std::string* value);
  Result<std::vector<std::optional<std::string>>> get_many(const Keys& keys);
  Status get_many(const Keys& keys, std::vector<std::optional<std::string>>* values);
  Status del(Text key);
  Result<bool> exists(Text key);
  Result<CollectionValue> get_collection(Text key);
  // `ttl` is that of sets that have none.
  Status write(const Batch& batch, std::chrono::milliseconds ttl = {});
  Status del_range(Text from, Text to);

  // What was looked at counts as read, as far as the range was consumed. The range sees writes that
  // are made while it is open, if they lie ahead of it. It may be read on when the transaction has
  // ended, and then still shows what the transaction saw.
  EntryRange range(Text from, Text to, Flag reverse = false, uint64_t limit = UINT64_MAX);
  EntryRange prefix(Text prefix, Flag reverse = false, uint64_t limit = UINT64_MAX);
  KeyRange keys(Text prefix, Flag reverse = false, uint64_t limit = UINT64_MAX);
  Result<uint64_t> count(Text prefix = {});
  Result<uint64_t> count_range(Text from, Text to);

  Result<int64_t> increment(Text key, Integer delta = 1,
                            std::chrono::milliseconds ttl = std::chrono::milliseconds{0});
  Result<bool> compare_and_set(Text key, OptionalText expected, OptionalText desired,
                               std::chrono::milliseconds ttl = std::chrono::milliseconds{0});
  Result<std::optional<std::chrono::milliseconds>> ttl(Text key);
  Result<std::optional<uint64_t>> expires_at_ms(Text key);
  Status persist(Text key);
  Status expire(Text key, std::chrono::system_clock::time_point at);

  // Queries see the transaction's own writes; the ranges of keys and of index entries that they
  // looked at count as read. What is written while a range of documents is open may be seen in it,
  // or not (docs/reference/QUERIES.md), but no document comes twice.
  // Behind the transaction's end a range may end in kInvalidArgument.
  DocumentRange find(Text prefix, FilterText filter, const QueryOptions& options = {});
  Result<Document> find_one(Text prefix, FilterText filter, const QueryOptions& options = {});
  Result<std::vector<ValueCount>> count_by(Text prefix, Text field, Text filter = {},
                                           const QueryOptions& options = {});
  Result<uint64_t> count_where(Text prefix, FilterText filter, const QueryOptions& options = {});
  JsonRange distinct(Text prefix, Text field, Text filter = {}, const QueryOptions& options = {});
  JsonRange group(Text prefix, const Grouping& grouping, Text filter = {},
                  const QueryOptions& options = {});
  Result<uint64_t> update_where(Text prefix, Text filter, Text update,
                                const QueryOptions& options = {});
  Result<Document> update_one(Text prefix, Text filter, Text update,
                              const QueryOptions& options = {});
  Result<uint64_t> delete_where(Text prefix, Text filter, const QueryOptions& options = {});
  Result<Explanation> explain(Text prefix, Text filter, const QueryOptions& options = {});

  Result<std::string> get_path(Text key, Text path);
  Status update(Text key, const Update& update, std::chrono::milliseconds ttl = {});

  // Marks the writes so far under a name; a later one of the same name hides the earlier.
  Status savepoint(std::string_view name);
  // Undoes the writes since; the savepoint stays. kNotFound for no such name. Reads stay read.
  Status rollback_to(std::string_view name);

  // With kDisk, the commit waits for the disk whatever its options say. Other values do nothing.
  void require_durability(std::optional<Durability> durability);

  // Ends the transaction.
  //   kConflict   another commit changed what this one read (or, under kSnapshot, wrote), at the
  //               key that the message names. Nothing was written: run the transaction again.
  //   kDuplicate  two documents would have the same values in a unique index; nothing was written.
  //   kTooLarge   the writes do not fit into one commit; nothing was written.
  Status commit();
  void rollback();
  bool is_open() const;

 private:
  friend struct DatabaseInternals;

  std::shared_ptr<api::TransactionBackend> backend_;  // null once it is moved from
  uint32_t depth_ = 0;  // of a nested one, which stands for a savepoint
};

}  // namespace ashlar
#pragma GCC visibility pop
