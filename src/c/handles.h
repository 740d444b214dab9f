// What the opaque handles of the C API hold.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <variant>

#include "ashlar/c.h"
#include "ashlar/database.h"
#include "env/forks.h"

struct ashlar_db {
  bool is_inherited() const { return forks != ashlar::fork_count(); }

  std::unique_ptr<ashlar::Database> database;
  const unsigned forks = ashlar::watch_forks();
  // The handles that keep it from being closed.
  std::atomic<std::size_t> cursors{0}, snapshots{0}, transactions{0};
};

namespace ashlar::c {

// Counts a handle in its database. It is the handle's first member, so that the database cannot be
// closed before the other members are destroyed.
class Registration {
 public:
  Registration(ashlar_db* db, std::atomic<std::size_t> ashlar_db::* count)
      : db_(db), count_(db->*count) {
    ++count_;
  }
  ~Registration() { --count_; }
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

  ashlar_db* db() const { return db_; }

 private:
  ashlar_db* const db_;
  std::atomic<std::size_t>& count_;
};

// False for an inherited handle: its destructor could wait for a lock that was held at the fork.
template <typename Handle>
bool can_free(const Handle* handle) {
  return handle != nullptr && !handle->registration.db()->is_inherited();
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
