#include "server/run/writer_state.h"

#include <new>

#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

constexpr std::string_view kUncertainCode = "UNCERTAIN ";

}  // namespace

void WriterState::note_writes(const TransactionState& transaction, std::size_t first) {
  if (watches.empty() && waiters.empty()) return;
  for (const WriteSet::Write& write : transaction.writes().journal().subspan(first)) {
    if (write.kind == EntryKind::kDeleteRange) {
      watches.note_range_deletion(write.key, write.value);
      continue;
    }
    watches.note_write(write.key);
    if (write.kind == EntryKind::kSet && waiters.has_key(write.key)) {
      ready_keys.emplace_back(write.key);
    }
  }
}

// [SRV-3]
Status WriterState::commit(TransactionState& transaction) {
  if (!unsettled.ok() && !transaction.writes().empty()) return unsettled;
  Status status;
  try {
    status = transaction.commit();
  } catch (const std::bad_alloc&) {
    status = Status::io_error("memory ran out during the commit");
  }
  // After an I/O error the WAL may hold the commit although appending it failed.
  if (status.ok() || !(transaction.was_logged() || status.is(StatusCode::kIoError))) return status;
  if (transaction.was_logged()) {
    unsettled = Status::read_only("an earlier commit could not be synced: " + status.to_string());
  }
  return command_error(std::string(kUncertainCode) +
                       "the write may or may not have taken effect: " + status.to_string());
}

bool WriterState::is_uncertain(const Status& status) {
  return !status.ok() && error_text(status).starts_with(kUncertainCode);
}

void WriterState::settle(Engine& engine) {
  if (!unsettled.ok() && engine.sync().ok()) unsettled = {};
}

}  // namespace ashlar::redis
