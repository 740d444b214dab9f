// What the opaque handles of the C API hold.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <variant>

#include "ashlar/c.h"
#include "ashlar/database.h"
#include "env/forks.h"

namespace ashlar::c {

// Counts the handles that this process has opened. Those of its parent do not count.
class HandleCount {
 public:
  void add() {
    uint64_t seen = state_.load();
    while (
        !state_.compare_exchange_weak(seen, (uint64_t{fork_count()} << 32U) + count_in(seen) + 1)) {
    }
  }
  void remove() { --state_; }
  std::size_t get() const { return count_in(state_.load()); }

 private:
  static uint32_t count_in(uint64_t state) {
    return state >> 32U == fork_count() ? static_cast<uint32_t>(state) : 0;
  }

  std::atomic<uint64_t> state_{0};  // the fork count in the upper half
};

}  // namespace ashlar::c

struct ashlar_db {
  bool is_inherited() const { return forks != ashlar::fork_count() && !is_connected; }

  std::unique_ptr<ashlar::Database> database;
  const unsigned forks = ashlar::watch_forks();
  bool is_connected = false;
  // The handles that keep it from being closed.
  ashlar::c::HandleCount cursors, snapshots, transactions;
};

namespace ashlar::c {

// Counts a handle in its database. It is the handle's first member, so that the database cannot be
// closed before the other members are destroyed.
class Registration {
 public:
  Registration(ashlar_db* db, HandleCount ashlar_db::* count) : db_(db), count_(db->*count) {
    count_.add();
  }
  ~Registration() { count_.remove(); }
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

  ashlar_db* db() const { return db_; }
  bool is_inherited() const { return forks_ != fork_count(); }

 private:
  ashlar_db* const db_;
  HandleCount& count_;
  const unsigned forks_ = fork_count();
};

// False for an inherited handle: its destructor could wait for a lock that was held at the fork.
template <typename Handle>
bool can_free(const Handle* handle) {
  return handle != nullptr && !handle->registration.is_inherited();
}

}  // namespace ashlar::c

struct ashlar_batch {
  ashlar::Batch writes;
  ashlar_status failure = ASHLAR_OK;  // of the first write that could not be added
};

struct ashlar_snapshot {
  ashlar::c::Registration registration;
  std::shared_ptr<const ashlar::Snapshot> snapshot;
};

struct ashlar_txn {
  ashlar::c::Registration registration;
  std::shared_ptr<ashlar::Transaction> transaction;
  bool is_borrowed = false;  // ashlar_transact() owns it
};

// Shares the snapshot or transaction that it reads, so that their handles can be freed first.
struct ashlar_cursor {
  using Range =
      std::variant<ashlar::EntryRange, ashlar::KeyRange, ashlar::DocumentRange, ashlar::JsonRange>;

  ashlar::c::Registration registration;
  std::shared_ptr<const ashlar::Snapshot> snapshot;
  std::shared_ptr<const ashlar::Transaction> transaction;
  Range range;
  bool has_returned_entry = false;
  bool was_interrupted = false;  // by an exception, after which the range must not be used
};
