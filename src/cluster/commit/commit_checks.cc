#include "cluster/commit/commit_checks.h"

#include <algorithm>

#include "base/mutants.h"
#include "base/no_wait.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/records.h"
#include "index/index_keys.h"
#include "txn/transaction_state.h"
#include "types/key.h"

namespace ashlar::cluster {

Status check_unlocked(Engine& engine, const Commit& commit, const LockTable& locks) {
  if (locks.is_unused(UINT64_MAX) || ASHLAR_MUTANT("sweep-ignores-locks")) return {};
  TransactionState latest(engine, {.read_only = true});
  LockSet changed{LockMode::kExclusive};
  LockSet claimed{LockMode::kExclusive};
  uint64_t last_id = 0;
  for (const Commit::Item& item : commit.items()) {
    const std::string_view key = item.operation.key;
    if (is_collection_record(key)) {
      const uint64_t id = redis::collection_id_of(key);
      if (std::exchange(last_id, id) == id) continue;
      ASHLAR_TRY_ASSIGN(const StoredRow owner,
                        read_row(latest, redis::collection_prefix(redis::kOwnerPrefix, id), true));
      if (!owner.value.empty()) changed.add_key(std::string_view(owner.value).substr(1));
    } else if (redis::key_of_stored(key)) {
      changed.add_key(name_of_stored(key));
      changed.covers_shard = changed.covers_shard || item.operation.kind == EntryKind::kDeleteRange;
    } else if (item.operation.kind == EntryKind::kSet && id_of_entry_key(key).ok()) {
      claimed.add(lock_of_unique_value(key.substr(kEntriesBeginBytes)));
    }
  }
  const bool is_locked = (!changed.ids.empty() && locks.is_locked(changed)) ||
                         (!claimed.ids.empty() && locks.is_named(claimed));
  return is_locked ? Status::conflict("a transaction across shards holds the key") : Status();
}

bool ends_prepared_branch(const Commit& commit) {
  return std::ranges::any_of(commit.items(), [](const Commit::Item& item) {
    return item.operation.kind == EntryKind::kDelete &&
           item.operation.key.starts_with(kPreparePrefix);
  });
}

bool needs_no_space(const Engine& engine, const Commit& commit) {
  if (ends_prepared_branch(commit)) return true;
  Commit data;
  const auto add = [&](const WriteSet::Write& write) {
    if (write.key.starts_with(kReceiptPrefix)) return Status();  // [2PC-8]
    write.kind == EntryKind::kSet ? data.set(write.key, write.value, write.expires_at_ms, false)
                                  : data.del(write.key);
    return Status();
  };
  for (const Commit::Item& item : commit.items()) {
    const Operation& each = item.operation;
    if (each.key.starts_with(kPreparePrefix)) {
      const auto record = decode_fields<PrepareRecord>(each.value);
      if (!record || !for_each_write(record->operations, add).ok()) return false;
    } else if (!each.key.starts_with(kReceiptPrefix) && !each.key.starts_with(kDecisionPrefix)) {
      static_cast<void>(add({each.kind, each.key, each.value, each.expires_at_ms}).ok());
    }
  }
  const NoWaitScope::Suspension may_read;
  return engine.shrinks_data(data);
}

}  // namespace ashlar::cluster
