#include "types/staging.h"

#include <algorithm>

#include "base/no_wait.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumStageBytes = std::size_t{2} << 20;
constexpr std::size_t kStageShareOfCommit = 8;

// FLUSHALL does. Its deletions commit after the staged records, and might cover them.
bool deletes_collections(const WriteSet& writes) {
  return writes.deletes(kOwnerPrefix) ||
         std::ranges::any_of(writes.journal(), [](const WriteSet::Write& write) {
           return write.kind == EntryKind::kDelete && write.key.starts_with(kOwnerPrefix);
         });
}

Status copy_write(const WriteSet::Write& write, Store& to) {
  if (write.kind == EntryKind::kSet) return to.write(write.key, write.value);
  if (write.kind == EntryKind::kDelete) return to.remove(write.key);
  return to.remove_range(write.key, write.value);
}

}  // namespace

std::shared_ptr<Staging> Staging::begin(Store& outer) {
  if (!outer.may_stage() || deletes_collections(outer.transaction().writes())) return nullptr;
  return std::make_shared<Staging>(outer);
}

Staging::Staging(Store& outer) : outer_(outer) {
  start();
}

// The commit of the head syncs the WAL up to itself, if that is wanted.
void Staging::start() {
  TransactionState& batch = outer_.transaction();
  transaction_ = std::make_shared<TransactionState>(
      batch.engine(),
      TransactionOptions{.isolation = Isolation::kSnapshot, .durability = Durability::kProcess},
      batch.source());
  store_ = &store_slot_.emplace(*transaction_, unused_ids_);
}

Status Staging::commit() {
  if (transaction_->writes().empty()) return {};
  NoWaitScope::end_now();  // another attempt would have to write all of it again
  const SequenceNumber before = transaction_->sequence();
  ASHLAR_TRY(transaction_->commit());
  has_committed_ = true;
  start();
  if (transaction_->sequence() == before) {
    return Status::read_only("an earlier commit could not be synced");
  }
  outer_.transaction().read_at(Snapshot(transaction_->sequence(), nullptr));  // [STAGE-1]
  return {};
}

Status Staging::make_room() {
  const std::size_t limit =
      std::min(kMaximumStageBytes, outer_.commit_limit() / kStageShareOfCommit);
  return transaction_->held_bytes() > limit ? commit() : Status();
}

Status Staging::finish() {
  const std::size_t bytes = outer_.transaction().held_bytes() + transaction_->held_bytes();
  if (has_committed_ || bytes > outer_.commit_limit() / 2) return commit();
  for (const WriteSet::Write& write : transaction_->writes().journal()) {
    ASHLAR_TRY(copy_write(write, outer_));
  }
  return {};
}

}  // namespace ashlar::redis
