// The transactions that calls on a database join: that of transact(), or of begin_transaction().
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "api/backend.h"
#include "base/mutex.h"
#include "env/forks.h"

namespace ashlar::api {

// A thread that ends with its transaction open leaves it to nobody: it is rolled back when another
// thread begins one, or with this object. Discarding writes in that way is logged.
//
// Ownership: the logger must outlive it.
// Threads:   any; each sees only its own transaction.
class ThreadTransactions {
 public:
  // For its life, its thread's calls join this transaction while it is open; null: none. Scopes
  // nest, and the innermost of a database counts.
  class Scope {
   public:
    Scope(const ThreadTransactions& owner, TransactionBackend* transaction)
        : owner_(owner), transaction_(transaction) {}
    ~Scope() { innermost_ = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    friend ThreadTransactions;

    const ThreadTransactions& owner_;
    TransactionBackend* const transaction_;
    const Scope* const outer_ = std::exchange(innermost_, this);
  };

  explicit ThreadTransactions(const Logger& logger) : logger_(logger) {}
  ~ThreadTransactions();

  // Null if the calling thread has none; costs two loads while no thread has.
  TransactionBackend* mine(bool writes = false) {
    if (const Scope* const own = scope()) [[unlikely]]
      return own->transaction_ != nullptr && own->transaction_->is_open() ? own->transaction_
                                                                          : nullptr;
    return has_any() ? find(writes) : nullptr;
  }
  // True only if mine() is null.
  bool has_none() const {
    return innermost_ == nullptr && count_.load(std::memory_order_acquire) == 0;
  }
  // The calling thread's innermost; null if it has none.
  const Scope* scope() const {
    const Scope* at = innermost_;
    while (at != nullptr && &at->owner_ != this) at = at->outer_;
    return at;
  }
  void bind(Transaction transaction);
  // The calling thread must have one from bind().
  Transaction unbind();

 private:
  class Life;
  struct Bound {
    bool has_ended() const { return life && life->expired(); }

    Transaction transaction;
    std::optional<std::weak_ptr<Life>> life;
    bool has_writes = false;
  };

  // A child process has none of its parent's: another thread may have held the lock when it was
  // forked.
  bool has_any() const {
    return count_.load(std::memory_order_acquire) != 0 && forks_ == fork_count();
  }
  TransactionBackend* find(bool writes);
  void set_has_writes(Bound& bound, bool has_writes) const;
  void report_discarded(Bound& bound) const;

  static inline thread_local constinit const Scope* innermost_ = nullptr;
  const Logger& logger_;
  const unsigned forks_ = watch_forks();
  std::atomic<std::size_t> count_{0};
  Mutex mutex_;
  std::map<uint64_t, Bound> by_thread_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::api
