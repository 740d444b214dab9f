#include "cluster/group/purge.h"

#include <mutex>
#include <utility>

#include "api/database_internals.h"
#include "txn/transaction_state.h"
#include "types/store.h"

namespace ashlar::cluster {

Status purge_some(Replica& replica, PurgeProgress* progress) {
  constexpr int kKeysPerCommit = 4000;
  constexpr std::size_t kPurgedBytesPerCommit = std::size_t{256} << 10;
  IndexCatalogue& indexes = DatabaseInternals::indexes(replica.shard->database());
  const std::lock_guard turn(indexes.commit_turn());
  const Shape shape = replica.state().shape;
  if (!replica.leadership.serves() || !shape.has_foreign_keys) return {};
  if (progress->slots_index != shape.slots_index) *progress = {shape.slots_index, {}};

  TransactionState transaction(replica.shard->engine(), {.isolation = Isolation::kSnapshot},
                               &indexes);
  redis::Store store(transaction, replica.shard->ids);
  std::string next_key;
  int keys = 0;
  ASHLAR_TRY(
      store.for_each_key(0, progress->next_key, {}, [&](std::string_view name) -> Result<bool> {
        if (++keys > kKeysPerCommit || transaction.held_bytes() > kPurgedBytesPerCommit) {
          next_key = name;
          return false;
        }
        if (!shape.slots.contains(slot_of(name))) ASHLAR_TRY(store.erase({0, name}));
        return true;
      }));
  ASHLAR_TRY(transaction.commit());
  if (!next_key.empty()) {
    progress->next_key = std::move(next_key);
    return {};
  }
  std::string body;
  append_varint(&body, shape.slots_index);
  return replica.propose(Proposed::kPurged, body);
}

}  // namespace ashlar::cluster
