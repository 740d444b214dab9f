// What a call works on: a database, a snapshot of it, or a transaction in it.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/database.h"
#include "ashlar/retry.h"
#include "get_round.h"
#include "js.h"
#include "scheduler.h"

namespace ashlar::node {

// A refused call has cost an exception, and perhaps 250 microseconds. So after refusals in a row,
// as from a server, more and more calls go to a thread without being tried.
class Refusals {
 public:
  bool skips_call() { return std::exchange(calls_to_skip_, std::max(calls_to_skip_ - 1, 0)) > 0; }
  void note(bool was_refused) {
    constexpr int kMaximumSkippedCalls = 64;
    in_a_row_ = was_refused ? std::min(in_a_row_ + 1, kMaximumSkippedCalls) : 0;
    calls_to_skip_ = in_a_row_ - 1;
  }

 private:
  int in_a_row_ = 0;
  int calls_to_skip_ = 0;
};

// The attempts of one transaction().
struct Attempts {
  Retry retry;
  bool has_begun = false;
};

// One opening of a database. `database` is null before it has opened and after it has closed.
struct Store {
  std::shared_ptr<Scheduler> scheduler;
  std::unique_ptr<Database> database{};
  bool is_connected = false;
  std::weak_ptr<GetRound> last_round{};
  Refusals refusals{};
};

// Undefined: the database's setting. Otherwise whether the write must reach the disk.
inline std::optional<Durability> durability_of(const Value& on_disk) {
  if (on_disk.is_undefined()) return std::nullopt;
  return on_disk.boolean() ? Durability::kDisk : Durability::kProcess;
}

// Tasks copy the source, which keeps its snapshot or transaction alive while they run.
//
// Threads: a transaction is used only by the tasks of its queue, or by the JavaScript thread while
//          that queue is idle.
struct Source {
  Database& database() const { return *store->database; }

  // The same source, fixed at the present point in time.
  Source pinned() const {
    if (snapshot || transaction) return *this;
    return {store, std::make_shared<Snapshot>(database().snapshot())};
  }

  // For a read that is one call, which goes to submit_read(). A connection's snapshot would make
  // this thread wait for another process, and would be lost with the folder's holder.
  Source for_one_read() const { return store->is_connected ? *this : pinned(); }

  // For an iterator, which does without a snapshot if there can be none, as in a cluster.
  Source for_reader() const {
    const Source fixed = pinned();
    return fixed.snapshot && fixed.snapshot->sequence() == UINT64_MAX ? *this : fixed;
  }

  // Whether it is a connection itself, and neither a snapshot nor a transaction of it.
  bool is_connection() const { return store->is_connected && !snapshot && !transaction; }

  // Runs `work` on the pool and returns a promise. A transaction uses its own queue instead.
  napi_value submit(QueueId queue, Work work) const {
    return store->scheduler->submit(transaction ? transaction_queue : queue, std::move(work));
  }

  // As submit(), for a read that must not see the writes of later calls.
  napi_value submit_read(QueueId queue, Work work) const {
    if (snapshot || transaction) return submit(queue, std::move(work));
    return store->scheduler->submit_before_writes(queue, std::move(work));
  }

  // Whether the JavaScript thread may use the source.
  bool is_idle() const { return !transaction || store->scheduler->is_idle(transaction_queue); }
  void require_idle() const {
    if (!is_idle()) require(Status::busy("await the transaction's calls before a synchronous one"));
  }

  // For the functions that Database and Transaction declare alike.
  template <typename Function>
  auto visit(Function function) const {
    return transaction ? function(*transaction) : function(database());
  }

  // Returns the durability of a write, which a transaction's commit takes on.
  std::optional<Durability> take_durability(const Value& on_disk) const {
    const std::optional<Durability> durability = durability_of(on_disk);
    needs_disk = needs_disk || durability == Durability::kDisk;
    return durability;
  }

  ReadOptions read_options() const { return {snapshot.get()}; }

  // Returns whether the key exists.
  bool get(std::string_view key, std::string* value) const {
    return found(transaction ? transaction->get(key, value)
                             : database().get(key, value, read_options()));
  }

  Status write(const Batch& batch, std::optional<Durability> durability) const {
    return transaction ? transaction->write(batch)
                       : database().write(batch, {.durability = durability});
  }

  std::shared_ptr<Store> store;
  std::shared_ptr<Snapshot> snapshot{};
  std::shared_ptr<Transaction> transaction{};
  QueueId transaction_queue = 0;
  std::shared_ptr<Attempts> attempts{};
  mutable bool needs_disk = false;  // the transaction's commit does
  mutable bool has_written = false;
};

// A change feed. One task at a time reads it.
struct Feed {
  void interrupt() const {
    if (changes != nullptr) changes->interrupt();
  }

  std::shared_ptr<Store> store;
  std::shared_ptr<ChangeFeed> changes;  // null until it has opened
};

}  // namespace ashlar::node
