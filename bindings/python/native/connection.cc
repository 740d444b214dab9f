#include "connection.h"

#include <pthread.h>
#include <unistd.h>

#include <cstdio>
#include <thread>

#include "cancellation.h"

namespace ashlar::python {
namespace {

// Each poll takes the GIL, which can take 5 ms beside a busy thread.
constexpr std::chrono::milliseconds kSignalPollInterval{50};
constexpr std::chrono::milliseconds kClosePollInterval{1};

// Never destroyed, because an embedding program may finalize Python from a static destructor.
std::unordered_set<Connection*>& all_connections() {
  static auto* const connections = new std::unordered_set<Connection*>();
  return *connections;
}

// Destructors call this, so it must not throw.
Status close_database(std::unique_ptr<Database> database) {
  try {
    return Database::close(std::move(database));
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("out of memory");
  }
}

// There is no caller to raise an exception to.
void report_implicit_close(const Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "ashlar: closing a database failed: %s\n", status.to_string().c_str());
}

}  // namespace

void Connection::watch_process() {
  // Py_AtExit runs after atexit handlers and finalizers, so these can still use a database.
  if (pthread_atfork(nullptr, nullptr, [] { ++process_forks_; }) != 0 ||
      Py_AtExit(close_all_at_exit) != 0) {
    fail(PyExc_ImportError, "ashlar cannot register its fork and exit handlers");
  }
}

Connection::Connection(bool survives_fork) : survives_fork_(survives_fork) {
  all_connections().insert(this);
}

Connection::~Connection() {
  if (is_inherited()) {
    [[maybe_unused]] const Database* const leaked = database.release();  // [PY-3]
  } else if (database != nullptr) {
    report_implicit_close(close());
  }
  all_connections().erase(this);
}

// In a child process, forgets the parent's calls and dependents.
bool Connection::adopt() {
  if (!survives_fork_) return false;
  forks_ = process_forks_;
  calls_ = 0;
  routed_transactions_ = 0;
  dependents_.clear();
  return true;
}

void Connection::refuse() {
  if (!is_inherited()) fail("ClosedError", "the database is closed");
  fail("ForkError",
       "the database was opened before fork(); open it again in this process, or use "
       "ashlar.connect()");
}

Status Connection::close() {
  if (is_inherited()) return {};
  closed_ = true;
  close_is_deferred_ = Call::is_nested_in(*this);
  if (close_is_deferred_) return {};
  while (calls_ > 0) {
    const WithoutGil unlocked;
    wait_for_calls();
  }
  Released released = release_dependents();
  std::unique_ptr<Database> detached = std::move(database);
  ++calls_;  // another close(), or the exit, waits for this one
  const WithoutGil unlocked;
  released.clear();
  Status closed = close_database(std::move(detached));
  --calls_;
  return closed;
}

void Connection::wait_for_calls() const {
  while (calls_ > 0) std::this_thread::sleep_for(kClosePollInterval);
}

Released Connection::release_dependents() {
  Released released;
  for (Dependent* dependent : dependents_) dependent->release(&released);
  return released;
}

// The interpreter is gone, but daemon threads may still be in the engine.
void Connection::close_all_at_exit() {
  for (Connection* connection : all_connections()) {
    if (connection->is_inherited()) continue;
    connection->closed_ = true;
    connection->wait_for_calls();
    connection->release_dependents();
    report_implicit_close(close_database(std::move(connection->database)));
  }
}

Dependent::Dependent(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {
  connection_->dependents_.insert(this);
}

Dependent::~Dependent() {
  connection_->dependents_.erase(this);
}

OpenTransaction::~OpenTransaction() {
  set_needs_routing(false);
  report_lost_writes();
  if (!is_inherited()) {
    discarded_.clear();
    if (has_ended) return;
    Call::destroy(connection(), std::move(retry));
    Call::destroy(connection(), std::move(transaction));
    return;
  }
  // [PY-3]
  [[maybe_unused]] const void* leaked = transaction.release();
  leaked = retry.release();
  for (auto& cursor : discarded_) leaked = cursor.release();
}

void OpenTransaction::report_lost_writes() {
  if (!std::exchange(has_writes, false) || has_ended || is_inherited()) return;
  std::fputs("ashlar: warning: a transaction was never committed; its writes are discarded\n",
             stderr);
}

void OpenTransaction::set_needs_routing(bool needs_routing) {
  if (std::exchange(needs_routing_, needs_routing) == needs_routing || is_inherited()) return;
  connection().routed_transactions_ += needs_routing ? 1 : -1;
}

void OpenTransaction::release(Released* released) {
  if (Py_IsInitialized() == 0) report_lost_writes();  // otherwise commit() raises ClosedError
  discarded_.clear();
  released->emplace_back(std::move(retry));
  released->emplace_back(std::move(transaction));
}

void OpenTransaction::discard(std::unique_ptr<Resource> cursor) {
  if (calls_ == 0) {
    discarded_.clear();
  } else {
    discarded_.push_back(std::move(cursor));
  }
}

void Call::check_entry() const {
  scope_.connection.require_open();
  for (const Call* call = outer_; call != nullptr && scope_.transaction; call = call->outer_) {
    if (call->scope_.transaction != scope_.transaction) continue;
    fail("BusyError", "a signal handler cannot use the transaction whose query it interrupted");
  }
}

bool Call::is_nested_in(const Connection& connection) {
  for (const Call* call = innermost_; call != nullptr; call = call->outer_) {
    if (&call->scope_.connection == &connection) return true;
  }
  return false;
}

Call::Inside::Inside(Call& call, bool keeps_gil) : call_(call) {
  OpenTransaction* const transaction = call.scope_.transaction.get();
  ++call.scope_.connection.calls_;
  if (transaction != nullptr) ++transaction->calls_;
  innermost_ = &call;
  if (!keeps_gil) call.thread_ = PyEval_SaveThread();
  if (transaction != nullptr) transaction->turn_.lock();
}

Call::Inside::~Inside() {
  if (OpenTransaction* const transaction = call_.scope_.transaction.get()) {
    transaction->turn_.unlock();
    --transaction->calls_;
  }
  innermost_ = call_.outer_;
  --call_.scope_.connection.calls_;  // [PY-2]
  if (call_.thread_ != nullptr) restore_thread(call_.thread_);
}

void Call::run_signal_handlers() {
  const auto now = std::chrono::steady_clock::now();
  if (next_poll_ == decltype(next_poll_)()) next_poll_ = now + kSignalPollInterval;
  if (now >= next_poll_ && !handler_raised_) {
    next_poll_ = now + kSignalPollInterval;
    // Python runs signal handlers on the main thread only.
    if (gettid() == getpid()) {
      if (thread_ != nullptr) restore_thread(thread_);
      handler_raised_ = PyErr_CheckSignals() < 0;
      if (thread_ != nullptr) thread_ = PyEval_SaveThread();
    }
  }
}

// Only a signal handler ends a wait. A cancelled call or another thread's close() sees it through,
// because a dropped connection would make a write uncertain.
bool Call::keep_waiting() {
  Call& call = *innermost_;
  call.run_signal_handlers();
  if (gettid() == getpid() && call.scope_.connection.close_is_deferred_)
    call.stopped_by_close_ = true;
  return !call.handler_raised_ && !call.stopped_by_close_;
}

bool Call::poll() {
  run_signal_handlers();
  stopped_by_close_ = !scope_.connection.is_open();
  was_cancelled_ = is_cancelled();
  return !handler_raised_ && !was_cancelled_ && !stopped_by_close_;
}

void Call::finish() {
  Connection& connection = scope_.connection;
  if (stopped_by_close_ && connection.close_is_deferred_) report_implicit_close(connection.close());
  if (handler_raised_) throw PythonError();
  if (stopped_by_close_) connection.refuse();
  if (was_cancelled_) fail_as_cancelled();
}

bool keep_going() {
  return Call::innermost_ == nullptr || Call::innermost_->poll();
}

}  // namespace ashlar::python
