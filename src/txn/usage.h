// What the library keeps track of for a program's own calls and transactions.
#pragma once

#include <atomic>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <utility>

#include "ashlar/options.h"
#include "ashlar/status.h"
#include "ashlar/transaction.h"

namespace ashlar {

// For a loss that no call can report, as in a destructor. Unlike the engine's log lines, it goes to
// standard error if there is no logger. It allocates nothing.
inline void log_loss(const Logger& logger, const char* message) {
  if (logger) return logger(LogLevel::kWarning, message);
  std::fprintf(stderr, "ashlar: warning: %s\n", message);
}

// What a range or transaction holds of its database. Threads: any.
struct UsageSink : std::enable_shared_from_this<UsageSink> {
  explicit UsageSink(Logger given) : logger(std::move(given)) {}

  const Logger logger;
  std::atomic<std::size_t> last_error{0};  // the hash of the last unread one that was logged
};

// Marks the calls that the library makes for another call, or for a guest. Those are not checked.
class InnerCalls {
 public:
  InnerCalls() = default;
  ~InnerCalls() { are_running_ = were_running_; }
  InnerCalls(const InnerCalls&) = delete;
  InnerCalls& operator=(const InnerCalls&) = delete;

  bool is_outermost() const { return !were_running_; }

 private:
  static inline thread_local constinit bool are_running_ = false;
  const bool were_running_ = std::exchange(are_running_, true);
};

struct TransactionUsage {
  void note_options(const TransactionOptions& options) {
    is_read_only = options.read_only;
    has_immediate_uniqueness = options.immediate_uniqueness;
  }
  // Lets the database close before the transaction is destroyed.
  void release_database() {
    if (sink != nullptr) sink = sink->shared_from_this();
  }

  // Null if the library has begun the transaction. Until release_database(), it keeps the database
  // open.
  std::shared_ptr<UsageSink> sink;
  Status failure;             // of a nested rollback, after which it must not commit
  uint32_t depth = 0;         // of the innermost nested transaction
  bool is_read_only = false;  // or the innermost nested transaction is
  bool has_immediate_uniqueness = false;
  bool needs_disk = false;       // whatever its options say
  bool has_loop = false;         // it has opened a range or query that shows its writes ahead
  bool has_bulk_change = false;  // an update_where or delete_where
};

}  // namespace ashlar
