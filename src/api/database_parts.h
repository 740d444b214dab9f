// What an open database is made of.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "api/backend.h"
#include "api/forwarder.h"
#include "api/thread_transactions.h"
#include "db/engine.h"
#include "env/forks.h"
#include "index/index_catalogue.h"

namespace ashlar {
namespace api {

// Called once in each process that uses a database from connect(). It must not block.
using MakeBackend = std::function<std::shared_ptr<DatabaseBackend>()>;

// [SHARE-5] After connect(), a forked child never touches its parent's backend, whose threads it
//           lacks and whose locks may be held. It leaks that one, and makes its own at its first
//           call.
//
// Threads: any, except for close().
class DatabaseParts {
 public:
  DatabaseParts(std::unique_ptr<Engine> opened, std::unique_ptr<IndexCatalogue> catalogue,
                const Logger& given);
  // Of the options, `read_only` and `logger` count here.
  DatabaseParts(MakeBackend make_backend, std::string target, const Options& options);
  ~DatabaseParts() { take_process(); }
  DatabaseParts(const DatabaseParts&) = delete;
  DatabaseParts& operator=(const DatabaseParts&) = delete;

  DatabaseBackend& backend() { return *process().backend; }
  ThreadTransactions& threads() { return process().threads; }
  // See RetryPolicy.
  const std::shared_ptr<std::atomic<int>>& rivals() { return process().rivals; }
  // Where a read without a snapshot goes: to the calling thread's transaction, if it has one.
  Backend& reader() {
    Process& own = process();
    Backend* const transaction = own.threads.mine();
    return transaction != nullptr ? *transaction : *own.backend;
  }
  // The result of reader() if that is known without a search; otherwise null.
  Backend* plain_reader() const {
    const Process& own = *process_.load(std::memory_order_acquire);
    const bool is_own = engine != nullptr || own.forks == fork_count();
    return is_own && own.threads.has_none() ? own.backend.get() : nullptr;
  }
  // As reader() for a write, whose durability that transaction takes on.
  Backend& writer(const WriteOptions& options) {
    Process& own = process();
    if (TransactionBackend* const transaction = own.threads.mine(true)) {
      if (options.durability == Durability::kDisk) transaction->usage.needs_disk = true;
      return writer_in(*transaction);
    }
    if (refusal_ != nullptr) [[unlikely]]
      return *refusal_;
    return *own.backend;
  }
  // For the calls of a connection that do not join a transaction. An engine checks by itself.
  Status check_writable() const { return refusal_ != nullptr ? refusal_->failure() : Status(); }
  // kReadOnly for an engine from before fork().
  Status check_process() const { return engine != nullptr ? engine->check_process() : Status(); }
  // The transaction does not keep the database open.
  Result<std::shared_ptr<TransactionBackend>> try_begin(const TransactionOptions& options,
                                                        const Attempt& attempt);
  // Ends the transactions and the index builds, and then the engine or the connection.
  Status close();

  const Logger logger;
  const std::shared_ptr<UsageSink> usage = std::make_shared<UsageSink>(logger);
  const std::string path;
  // Both are null after connect().
  std::unique_ptr<Engine> engine;
  std::unique_ptr<IndexCatalogue> indexes;

 private:
  struct Process {
    Process(std::shared_ptr<DatabaseBackend> made, const Logger& logger)
        : backend(std::move(made)), threads(logger) {}

    const unsigned forks = watch_forks();
    const std::shared_ptr<DatabaseBackend> backend;
    const std::shared_ptr<std::atomic<int>> rivals = std::make_shared<std::atomic<int>>(0);
    ThreadTransactions threads;
  };

  Process& process() {
    Process* const known = process_.load(std::memory_order_acquire);
    return engine != nullptr || known->forks == fork_count() ? *known : replace_process(known);
  }
  Process& replace_process(Process* inherited);
  std::unique_ptr<Process> take_process();

  const MakeBackend make_backend_;
  const std::unique_ptr<FailedBackend> refusal_;  // of the writes of a read-only connection
  std::atomic<Process*> process_;                 // owned; null after close()
};

}  // namespace api

struct Database::Parts : api::DatabaseParts {
  using DatabaseParts::DatabaseParts;
};

}  // namespace ashlar
