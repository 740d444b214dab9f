#include "cluster/group/purge.h"

#include <new>
#include <utility>

#include "api/database_internals.h"
#include "txn/transaction_state.h"
#include "types/store.h"

namespace ashlar::cluster {
namespace {

constexpr int kKeysPerPurge = 2000;
constexpr std::size_t kBytesPerPurge = std::size_t{256} << 10;

class PurgeRelay final : public CommitRelay {
 public:
  PurgeRelay(Replica* replica, Replica::Done done) : replica_(*replica), done_(std::move(done)) {}

  Status commit(CommitGate* gate, Commit* commit) override {
    return replica_.propose(gate, commit, done_);
  }

 private:
  Replica& replica_;
  const Replica::Done done_;
};

// Returns the first key that it has not looked at, after the byte of its database, or nothing at
// the end.
Result<std::string> erase_foreign_keys(const Replica& replica, std::string_view first_key,
                                       TransactionState* transaction) {
  redis::Store store(*transaction, replica.shard->ids);
  std::string next_key;
  int keys = 0;
  int database = first_key.empty() ? 0 : static_cast<unsigned char>(first_key.front());
  const auto visit = [&](std::string_view name) -> Result<bool> {
    if (++keys > kKeysPerPurge || transaction->held_bytes() > kBytesPerPurge) {
      next_key.assign(1, static_cast<char>(database)).append(name);
      return false;
    }
    if (!replica.owns(slot_of(name))) ASHLAR_TRY(store.erase({database, name}));
    return true;
  };
  std::string_view from = first_key.substr(first_key.empty() ? 0 : 1);
  for (; database < redis::kDatabaseCount && next_key.empty(); ++database)
    ASHLAR_TRY(
        store.for_each_key(database, std::exchange(from, {}), {}, visit, /*visits_jobs=*/true));
  return next_key;
}

// Calls `done` unless it fails. It reads the old documents before it takes the commit turn, so
// that no writer waits for those disk reads. Only the sweeper can conflict with it.
Status begin_step(Replica& replica, PurgeProgress* progress, const Replica::Done& done) {
  const uint64_t term = replica.leadership.serving_term();
  const Shape shape = replica.state().shape;
  if (std::exchange(progress->slots_index, shape.slots_index) != shape.slots_index) {
    progress->next_key.clear();
    progress->has_seen_all = false;
  }
  TransactionState transaction(replica.shard->engine(), {.isolation = Isolation::kSnapshot},
                               &DatabaseInternals::indexes(replica.shard->database()));
  std::string next_key;
  if (!progress->has_seen_all) {
    ASHLAR_TRY_ASSIGN(next_key, erase_foreign_keys(replica, progress->next_key, &transaction));
  }
  const std::shared_ptr<void> turn = replica.take_turn();
  if (turn == nullptr || term == 0 || replica.leadership.serving_term() != term ||
      !shape.has_foreign_keys || replica.state().shape != shape) {
    return redis::try_again("the shard is busy or has changed");
  }
  const auto end_step = [turn, progress, next_key, done](const Status& outcome) {
    if (outcome.ok()) {
      progress->next_key = next_key;
      progress->has_seen_all = next_key.empty();
    }
    done(outcome);
  };
  if (progress->has_seen_all) {
    std::string body;
    append_varint(&body, shape.slots_index);
    return replica.propose(Proposed::kPurged, body, end_step);
  }
  if (transaction.writes().empty()) {
    end_step({});
    return {};
  }
  PurgeRelay relay(&replica, end_step);
  return transaction.commit_to(&relay);
}

}  // namespace

Status purge_some(Replica& replica, const std::shared_ptr<PurgeProgress>& progress,
                  const std::function<void()>& advanced) {
  if (progress->is_in_step.exchange(true)) return {};
  Status begun;
  try {
    begun = begin_step(replica, progress.get(), [progress, advanced](const Status& outcome) {
      progress->is_in_step = false;
      if (outcome.ok()) advanced();
    });
  } catch (const std::bad_alloc& error) {
    begun = Status::out_of_memory(error.what());
  }
  if (!begun.ok()) progress->is_in_step = false;
  return begun.is(StatusCode::kConflict) ? Status() : begun;
}

}  // namespace ashlar::cluster
