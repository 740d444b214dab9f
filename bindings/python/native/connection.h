// An open database, and the rules by which Python threads enter it.
//
// [PY-1] Code that runs in the engine touches no Python object. Arguments are converted before a
//        call and results after it, so no finalizer can close the database during one. The only
//        Python code that runs during a call is a signal handler, from keep_going() or a wait.
// [PY-2] A call starts with the GIL held and only on an open connection. It is counted until it has
//        left the engine, which is before it takes the GIL again. close() waits for that count.
// [PY-3] A forked child never enters or destroys what its parent opened. The exception is a
//        database from connect(), but not that database's transactions and iterators.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <unordered_set>
#include <vector>

#include "ashlar/database.h"
#include "ashlar/immediate.h"
#include "ashlar/retry.h"
#include "cancellation.h"
#include "immediate.h"
#include "python.h"

namespace ashlar::python {

class Dependent;
class OpenTransaction;

enum class Access : unsigned char { kRead, kWrite };

// Engine objects to be destroyed without the GIL, because ending a server's transaction or range
// waits for the server.
using Released = std::vector<std::shared_ptr<void>>;

// Ownership: shared by the handles, transactions and iterators of one database.
// Threads:   any, with the GIL.
class Connection {
 public:
  // Arranges for [PY-3], and for connections that are still open to be closed at exit.
  static void watch_process();

  explicit Connection(bool survives_fork = false);
  ~Connection();

  bool survives_fork() const { return survives_fork_; }
  bool is_inherited() { return forks_ != process_forks_ && !adopt(); }
  bool is_open() { return !closed_.load(std::memory_order_relaxed) && !is_inherited(); }
  void require_open() {
    if (!is_open()) refuse();
  }
  // Stops running queries, waits for all calls, and releases the dependents and the database. In a
  // signal handler that interrupted a call, the interrupted call does this when it returns.
  Status close();
  // Whether a transaction is open that calls on the database may join.
  bool needs_routing() const { return routed_transactions_ != 0; }

  std::unique_ptr<Database> database;

 private:
  friend class Call;
  friend class Dependent;
  friend class OpenTransaction;

  [[noreturn]] void refuse();
  bool adopt();
  void wait_for_calls() const;
  Released release_dependents();
  static void close_all_at_exit();

  static inline unsigned process_forks_ = 0;
  const bool survives_fork_;
  unsigned forks_ = process_forks_;
  std::atomic<bool> closed_{false};
  std::atomic<int> calls_{0};
  std::atomic<bool> close_is_deferred_{false};
  int routed_transactions_ = 0;
  std::unordered_set<Dependent*> dependents_;
};

// Holds engine objects that must be destroyed before their database.
class Dependent {
 public:
  explicit Dependent(std::shared_ptr<Connection> connection);
  virtual ~Dependent();
  Dependent(const Dependent&) = delete;
  Dependent& operator=(const Dependent&) = delete;

  // Gives up the engine objects. No call is using them.
  virtual void release(Released* released) = 0;
  Connection& connection() const { return *connection_; }
  bool is_inherited() const { return forks_ != Connection::process_forks_; }
  void require_open() const {
    connection_->require_open();
    if (is_inherited()) fail("ForkError", "the transaction or iterator was opened before fork()");
  }

 private:
  const std::shared_ptr<Connection> connection_;
  const unsigned forks_ = Connection::process_forks_;
};

// An engine object of any type.
struct Resource {
  virtual ~Resource() = default;
};

// A transaction that several Python threads may share; their calls take turns.
class OpenTransaction final : public Dependent {
 public:
  using Dependent::Dependent;
  ~OpenTransaction() override;

  void release(Released* released) override;
  // Counts the transaction for Connection::needs_routing().
  void set_needs_routing(bool needs_routing);
  void note_call(Access access) {
    ++uses;
    has_writes |= access == Access::kWrite;
  }
  // Prints a line if writes are about to be discarded, where no caller can be told.
  void report_lost_writes();
  // Destroys a cursor of this transaction; later, if a call is using the transaction now.
  void discard(std::unique_ptr<Resource> cursor);

  std::unique_ptr<Transaction> transaction;
  std::unique_ptr<Retry> retry;  // of transact(); each attempt takes it from the previous one
  uint64_t uses = 0;
  bool read_only = false;
  bool ends_without_wait = false;  // it began in immediately(), or has committed
  bool has_writes = false;
  bool has_ended = false;
  bool has_nested = false;  // another handle has used it as a nested transaction

 private:
  friend class Call;

  bool needs_routing_ = false;
  std::mutex turn_;            // taken without the GIL
  std::atomic<int> calls_{0};  // that hold or wait for turn_
  std::vector<std::unique_ptr<Resource>> discarded_;
};

// What a call runs on: a transaction, or the database itself if `transaction` is null.
struct Scope {
  bool is_immediate() const { return handle != nullptr && handle == immediate_handle; }

  Connection& connection;
  std::shared_ptr<OpenTransaction> transaction{};
  const Handle* handle = nullptr;  // only to be compared; a cursor may outlive it
};

// For the engine's progress callbacks. Runs signal handlers from time to time, and returns false if
// one of them raised an exception, if the call is cancelled, or if the database is being closed.
bool keep_going();

// One call into the engine, by default without the GIL.
class Call {
 public:
  template <typename Work>
  static auto run(const Scope& scope, Work&& work, bool keeps_gil = false) {
    if (scope.is_immediate()) return run_or_refuse(scope, work);
    Call call(scope);
    call.check_entry();
    auto result = [&] {
      const Inside inside(call, keeps_gil);
      const CallScope waits(keep_waiting, time_of_queueing());
      return work();
    }();
    call.finish();
    return result;
  }

  // Destroys an engine object that no other call can use. It raises no exception.
  template <typename T>
  static void destroy(Connection& connection, std::unique_ptr<T> object) {
    const bool may_wait = object != nullptr && connection.survives_fork() && connection.is_open();
    if (!may_wait) return;
    const Scope scope{connection};
    Call call(scope);
    const Inside inside(call);
    object.reset();
  }

  // Whether the calling thread is in a signal handler that interrupted a call.
  static bool is_nested() { return innermost_ != nullptr; }
  static bool is_nested_in(const Connection& connection);

 private:
  friend bool keep_going();

  class Inside {
   public:
    explicit Inside(Call& call, bool keeps_gil = false);
    ~Inside();

   private:
    Call& call_;
  };

  // It keeps the GIL throughout, so neither close() nor another call on the transaction can start.
  template <typename Work>
  static auto run_or_refuse(const Scope& scope, Work& work) {
    scope.connection.require_open();
    if (scope.transaction && scope.transaction->calls_ > 0) refuse_immediate();
    std::optional<decltype(work())> result;
    bool counts = run_immediately([&] { result.emplace(work()); });
    // NOLINTBEGIN(bugprone-unchecked-optional-access): the work has run
    // Work that reports no status must be harmless to repeat.
    if constexpr (requires { result->ok(); }) counts |= result->ok();
    if (!counts) refuse_immediate();
    return *std::move(result);
    // NOLINTEND(bugprone-unchecked-optional-access)
  }

  explicit Call(const Scope& scope) : scope_(scope) {}
  void check_entry() const;
  static bool keep_waiting();
  void run_signal_handlers();
  bool poll();
  void finish();

  static inline thread_local Call* innermost_ = nullptr;
  const Scope& scope_;
  Call* const outer_ = innermost_;
  PyThreadState* thread_ = nullptr;  // null if it has the GIL
  std::chrono::steady_clock::time_point next_poll_{};
  bool handler_raised_ = false;
  bool was_cancelled_ = false;
  bool stopped_by_close_ = false;
};

// Returns work(Database&) or work(Transaction&), run without the GIL.
template <typename Work>
auto run(const Scope& scope, Work&& work, bool keeps_gil = false) {
  return Call::run(
      scope,
      [&] {
        return scope.transaction ? work(*scope.transaction->transaction)
                                 : work(*scope.connection.database);
      },
      keeps_gil);
}

// The same for work on one key, which has no progress callback. It keeps the GIL if the interpreter
// has no other thread that could use it.
template <typename Work>
auto run_briefly(const Scope& scope, Work&& work) {
  if (scope.is_immediate() || has_other_threads()) return run(scope, work);
  // It may wait for another process, and must then notice Control-C.
  if (scope.connection.survives_fork()) return run(scope, work, true);
  scope.connection.require_open();
  if (!scope.transaction) return work(*scope.connection.database);
  return Call::is_nested() ? run(scope, work) : work(*scope.transaction->transaction);
}

}  // namespace ashlar::python
