// The transactions that are bound to threads: begin_transaction() to commit().
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "ashlar/transaction.h"
#include "base/mutex.h"
#include "env/env.h"
#include "env/forks.h"

namespace ashlar {

// A thread that ends with its transaction open leaves it to nobody: it is rolled back when another
// thread begins one, or with this object. Discarding writes in that way gives a warning, as does a
// write that joins an old transaction.
//
// Ownership: the environment and the logger must outlive it.
// Threads:   any; each sees only its own transaction.
class ThreadTransactions {
 public:
  ThreadTransactions(Env& env, const Logger& logger) : env_(env), logger_(logger) {}
  ~ThreadTransactions();

  // Null if the calling thread has none; costs one load while no thread has.
  Transaction* mine() { return has_any() ? find(false) : nullptr; }
  Transaction* mine_for_write() { return has_any() ? find(true) : nullptr; }
  void bind(Transaction transaction, const TransactionOptions& options);
  void unbind();

 private:
  class Life;
  struct Bound {
    bool has_ended() const { return life && life->expired(); }

    Transaction transaction;
    std::optional<std::weak_ptr<Life>> life;
    uint64_t old_at_ns;  // UINT64_MAX: no warning about its age is due
    bool is_read_only;
    bool has_writes = false;
  };

  // A child process has none of its parent's: another thread may have held the lock when it was
  // forked.
  bool has_any() const {
    return count_.load(std::memory_order_acquire) != 0 && forks_ == fork_count();
  }
  Transaction* find(bool writes);
  void set_has_writes(Bound& bound, bool has_writes) const;
  void report_discarded(Bound& bound) const;

  Env& env_;
  const Logger& logger_;
  const unsigned forks_ = watch_forks();
  std::atomic<std::size_t> count_{0};
  Mutex mutex_;
  std::map<uint64_t, Bound> by_thread_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
