#include "server/run/sweeper.h"

#include <pthread.h>

#include <algorithm>

#include "api/database_internals.h"
#include "types/sweep.h"

namespace ashlar::redis {
namespace {

constexpr std::chrono::seconds kSweepInterval{1};
constexpr std::size_t kOwnersPerSurvey = 256;
// A survey that finds nothing is followed by a pause so many times as long.
constexpr uint64_t kSurveyPauseFactor = 50;
constexpr std::size_t kSweptBytesPerCommit = std::size_t{256} << 10;

}  // namespace

Sweeper::Sweeper(ServerState* server, Shard* shard)
    : server_(*server), shard_(*shard), thread_([this] { work(); }) {}

Sweeper::~Sweeper() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  stop_requested_.notify_one();
  thread_.join();
}

bool Sweeper::pause(std::chrono::nanoseconds time) {
  UniqueLock lock(mutex_);
  return !stop_requested_.wait_for(lock.native(), time,
                                   [this]() ASHLAR_REQUIRES(mutex_) { return is_stopping_; });
}

bool Sweeper::is_due() const {
  return shard_.engine().take_snapshot().sequence() != walked_sequence_ ||
         shard_.engine().now_ms() >= first_expiry_ms_;
}

void Sweeper::work() {
  pthread_setname_np(pthread_self(), "ashlar-sweeper");
  StatusCode logged = StatusCode::kOk;
  while (pause(kSweepInterval)) {
    const Shard::Lease lease = shard_.try_lease();
    if (!lease || !may_commit() || !is_due()) continue;
    const Status walked = walk();
    if (!walked.ok() && walked.code() != logged && may_commit()) {
      server_.log(LogLevel::kWarning, "sweeping failed", {{"error", walked.to_string()}});
    }
    logged = walked.code();
  }
}

Status Sweeper::walk() {
  uint64_t sequence = shard_.engine().take_snapshot().sequence();
  uint64_t first_expiry_ms = UINT64_MAX;
  uint64_t next_id = 0;
  do {
    const uint64_t begun_ns = steady_ns();
    OwnerSurvey survey;
    {
      TransactionState snapshot(shard_.engine(), {.read_only = true});
      Store store(snapshot, shard_.ids);
      ASHLAR_TRY_ASSIGN(survey, survey_owners(store, next_id, kOwnersPerSurvey));
    }
    Status removed = remove(survey.orphans, false);
    if (removed.is(StatusCode::kConflict)) removed = remove(survey.orphans, true);
    // An ASH.COMMIT can conflict even then; the next walk tries again.
    if (!removed.ok() && !removed.is(StatusCode::kConflict)) return removed;
    if (!removed.ok()) sequence = UINT64_MAX;
    first_expiry_ms = std::min(first_expiry_ms, survey.first_expiry_ms);
    next_id = survey.next_id;
    const uint64_t factor = survey.orphans.empty() ? kSurveyPauseFactor : 1;
    if (!pause(std::chrono::nanoseconds((steady_ns() - begun_ns) * factor)) || !may_commit())
      return {};
  } while (next_id != 0);
  walked_sequence_ = sequence;
  first_expiry_ms_ = first_expiry_ms;
  return {};
}

Status Sweeper::remove(std::span<const uint64_t> orphans, bool excludes_batches) {
  IndexCatalogue& indexes = DatabaseInternals::indexes(shard_.database());
  while (!orphans.empty()) {
    std::unique_lock turn(indexes.commit_turn(), std::defer_lock);
    if (excludes_batches) turn.lock();
    // A crash may undo it, and then it is done again.
    TransactionState transaction(shard_.engine(), {.durability = Durability::kProcess}, &indexes);
    Store store(transaction, shard_.ids);
    uint64_t removed = 0;
    while (!orphans.empty() && transaction.held_bytes() < kSweptBytesPerCommit) {
      ASHLAR_TRY_ASSIGN(const bool was_orphan, remove_orphan(store, orphans.front()));
      if (was_orphan) ++removed;
      orphans = orphans.subspan(1);
    }
    if (!excludes_batches) turn.lock();
    ASHLAR_TRY(transaction.commit());
    server_.counters.swept_collections += removed;
  }
  return {};
}

}  // namespace ashlar::redis
