#include "server/run/background_write.h"

#include <mutex>

#include "api/database_internals.h"
#include "env/read_buffer.h"
#include "server/run/request_hooks.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

Status write_in_background(ServerState& server, Shard& shard,
                           const std::function<Status(Store&)>& change,
                           const std::function<void()>& committed) {
  IndexCatalogue& indexes = DatabaseInternals::indexes(shard.database());
  ReadBuffer reads;
  const auto attempt = [&](bool excludes_batches) -> Status {
    const ReadBuffer::Scope buffered(
        &server.threads.fetches, &reads,
        excludes_batches ? ReadBuffer::Waits::kCountedForWriter : ReadBuffer::Waits::kKept);
    std::unique_lock turn(indexes.commit_turn(), std::defer_lock);
    if (excludes_batches) turn.lock();
    TransactionState transaction(shard.engine(), {.durability = Durability::kProcess}, &indexes);
    Store store(transaction, shard.ids);
    ASHLAR_TRY(change(store));
    if (!excludes_batches) {
      ASHLAR_TRY(transaction.validate_flushed());
      turn.lock();
    }
    if (!shard.may_commit() || server.hooks->is_paused()) return Status::busy("writes are paused");
    ASHLAR_TRY(transaction.commit());
    committed();
    return {};
  };
  const Status first = attempt(false);
  return first.is(StatusCode::kConflict) ? attempt(true) : first;
}

}  // namespace ashlar::redis
