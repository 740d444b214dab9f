// Writes the records of a new collection ahead of its head, in commits of bounded size.
#pragma once

#include <memory>
#include <optional>

#include "ashlar/status.h"
#include "types/store.h"

namespace ashlar::redis {

// No reader finds a record before a head names its id, so these commits change nothing visible. The
// head is written in the command's own transaction, whose commit follows them in the WAL. If it
// never is, the records are garbage for the sweeper, which finds them by their owner record.
//
// [STAGE-1] The outer transaction is the writer's batch, beside which nothing else commits. So its
//           snapshot can move past each of these commits, and then shows only the new records more.
//
// Ownership: the outer store must outlive it.
// Threads:   one at a time.
class Staging {
 public:
  // Null unless the store allows staging.
  static std::shared_ptr<Staging> begin(Store& outer);
  explicit Staging(Store& outer);

  // For reading and writing the new collection's records.
  Store& store() { return *store_; }
  // Commits the pending records if they are many.
  Status make_room();
  // Makes all records visible to the outer transaction. A few are moved there, without a commit.
  Status finish();

 private:
  void start();
  Status commit();

  Store& outer_;
  std::shared_ptr<TransactionState> transaction_;  // shared, because a cursor may outlive it
  CollectionIds unused_ids_{0};
  std::optional<Store> store_slot_;  // replaced in place, because cursors point to it
  Store* store_ = nullptr;
  bool has_committed_ = false;
};

}  // namespace ashlar::redis
