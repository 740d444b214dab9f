#include "api/thread_transactions.h"

#include <utility>

#include "api/database_internals.h"
#include "base/anchor.h"

namespace ashlar::api {
namespace {

constexpr char kEndedThreadWarning[] =
    "a thread ended between begin_transaction() and commit(); its uncommitted writes are discarded";
constexpr char kClosedDatabaseWarning[] =
    "the database was closed between begin_transaction() and commit(); the uncommitted writes are "
    "discarded";

// Not the system's number, which another thread may get afterwards.
uint64_t number_of_this_thread() {
  uint64_t& number = anchor::thread.number;
  if (number == 0) number = ++anchor::process.newest_thread;
  return number;
}

}  // namespace

// Ends with its thread, and then warns on behalf of the databases without a logger. That also
// covers exit() while a database is open. A logger is not called then, because its thread_local
// objects may be gone.
class ThreadTransactions::Life {
 public:
  ~Life() {
    if (writers_ > 0 && forks_ == fork_count()) log_loss({}, kEndedThreadWarning);
  }
  // Returns nothing for a thread that is ending and still uses the database.
  static std::optional<std::weak_ptr<Life>> of_this_thread() {
    thread_local bool is_over = false;
    struct Owner {
      ~Owner() { is_over = true; }
      const std::shared_ptr<Life> life = std::make_shared<Life>();
    };
    if (is_over) return std::nullopt;
    thread_local const Owner owner;
    return owner.life;
  }
  void add_writers(int count) {
    if (forks_.exchange(fork_count()) != fork_count()) writers_ = 0;
    writers_ += count;
  }

 private:
  std::atomic<int> writers_{0};     // open transactions that have writes
  std::atomic<unsigned> forks_{0};  // of the process that began them
};

ThreadTransactions::~ThreadTransactions() {
  for (auto& [thread, bound] : by_thread_) report_discarded(bound);
}

void ThreadTransactions::bind(Transaction transaction) {
  const Locked lock(mutex_);
  for (auto at = by_thread_.begin(); at != by_thread_.end();) {
    if (at->second.has_ended()) {
      report_discarded(at->second);
      at = by_thread_.erase(at);
    } else {
      ++at;
    }
  }
  by_thread_.emplace(number_of_this_thread(),
                     Bound{std::move(transaction), Life::of_this_thread()});
  count_.store(by_thread_.size(), std::memory_order_release);
}

Transaction ThreadTransactions::unbind() {
  const Locked lock(mutex_);
  const auto node = by_thread_.extract(number_of_this_thread());
  set_has_writes(node.mapped(), false);
  count_.store(by_thread_.size(), std::memory_order_release);
  return std::move(node.mapped().transaction);
}

TransactionBackend* ThreadTransactions::find(bool writes) {
  const Locked lock(mutex_);
  const auto found = by_thread_.find(number_of_this_thread());
  if (found == by_thread_.end()) return nullptr;
  TransactionBackend& transaction = DatabaseInternals::backend(found->second.transaction);
  if (writes && !transaction.usage.is_read_only) set_has_writes(found->second, true);
  return &transaction;
}

void ThreadTransactions::set_has_writes(Bound& bound, bool has_writes) const {
  if (std::exchange(bound.has_writes, has_writes) == has_writes || logger_ || !bound.life) return;
  if (const auto life = bound.life->lock()) life->add_writers(has_writes ? 1 : -1);
}

void ThreadTransactions::report_discarded(Bound& bound) const {
  if (!bound.has_writes) return;
  set_has_writes(bound, false);
  if (!bound.has_ended()) {
    log_loss(logger_, kClosedDatabaseWarning);
  } else if (logger_) {
    log_loss(logger_, kEndedThreadWarning);
  }
}

}  // namespace ashlar::api
