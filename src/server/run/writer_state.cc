#include "server/run/writer_state.h"

#include <new>

#include "base/mutants.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

Status confirm_with_replicas(const ServerState& server, uint64_t sequence) {
  if (server.tunables.sync_replicas.load(std::memory_order_relaxed) == 0 ||
      ASHLAR_MUTANT("reply-before-replicas") || server.controls.await_replicas(sequence)) {
    return {};
  }
  return uncertain_error("it is stored here, but too few replicas have confirmed it");
}

void WriterState::note_writes(const TransactionState& transaction, std::size_t first) {
  if (watches.empty() && waiters.empty()) return;
  for (const WriteSet::Write& write : transaction.writes().journal().subspan(first)) {
    note_write(write.kind, write.key, write.value);
  }
}

void WriterState::note_write(EntryKind kind, std::string_view key, std::string_view value) {
  const auto& required = waiters.required_keys();
  if (kind == EntryKind::kDeleteRange) {
    for (auto at = required.lower_bound(key);
         at != required.end() && (value.empty() || at->first < value); ++at) {
      ready_keys.push_back(at->first);
    }
    return watches.note_range_deletion(key, value);
  }
  watches.note_write(key);
  if (kind == EntryKind::kSet ? waiters.has_key(key) : required.contains(key)) {
    ready_keys.emplace_back(key);
  }
}

// [SRV-3]
Status WriterState::commit(TransactionState& transaction) {
  if (!unsettled.ok() && !transaction.writes().empty()) return unsettled;
  // A batch without writes may have read some that the replicas lack, unless they cannot come.
  const bool needs_replicas = !transaction.writes().empty() ||
                              (server.gauges.streaming_replicas >= server.tunables.sync_replicas &&
                               !server.shard->is_following);
  Status status;
  try {
    status = transaction.commit();
  } catch (const std::bad_alloc&) {
    status = Status::io_error("memory ran out during the commit");
  }
  if (status.ok() && needs_replicas) {
    return confirm_with_replicas(server, transaction.engine().last_visible());
  }
  // After an I/O error the WAL may hold the commit although appending it failed.
  if (status.ok() || !(transaction.was_logged() || status.is(StatusCode::kIoError))) return status;
  if (transaction.was_logged()) {
    unsettled = Status::read_only("an earlier commit could not be synced: " + status.to_string());
  }
  return uncertain_error(status.to_string());
}

void WriterState::settle(Engine& engine) {
  if (!unsettled.ok() && engine.sync().ok()) unsettled = {};
}

}  // namespace ashlar::redis
