#include "server/run/sweeper.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "api/database_internals.h"
#include "server/run/background_write.h"
#include "server/run/request_hooks.h"
#include "server/run/writer.h"
#include "types/sweep.h"

namespace ashlar::redis {
namespace {

constexpr std::chrono::seconds kSweepInterval{1};
constexpr std::size_t kOwnersPerSurvey = 256;
// A survey that finds nothing is followed by a pause so many times as long.
constexpr uint64_t kSurveyPauseFactor = 50;
constexpr std::size_t kSweptBytesPerCommit = std::size_t{256} << 10;

// Returns whether the hash has more expired fields.
Result<bool> sweep_fields(ServerState& server, Shard& shard, uint64_t id) {
  SweptFields swept;
  const auto sweep = [&](Store& store) -> Status {
    ASHLAR_TRY_ASSIGN(swept, remove_expired_fields(store, id));
    return {};
  };
  ASHLAR_TRY(write_in_background(server, shard, sweep, [&] {
    server.counters.expired_fields += swept.count;
    if (swept.count > 0)
      shard.writer->state().keys.note_expired_fields({swept.database, swept.name});
  }));
  return swept.has_more;
}

// The engine does not know the deadlines of hash fields, so its rewind would revive them.
Status sweep_all_fields(ServerState& server, Shard& shard) {
  OwnerSurvey survey;
  do {
    TransactionState snapshot(shard.engine(), {.read_only = true});
    Store store(snapshot, shard.ids);
    ASHLAR_TRY_ASSIGN(survey, survey_owners(store, survey.next_id, kOwnersPerSurvey));
    for (const uint64_t id : survey.due_hashes) {
      for (bool has_more = true; has_more;) {
        ASHLAR_TRY_ASSIGN(has_more, sweep_fields(server, shard, id));
      }
    }
  } while (survey.next_id != 0);
  return {};
}

}  // namespace

void correct_expiry_clock(ServerState& server, Shard& shard) {
  ClockKeeper& keeper = shard.engine().clock_keeper();
  if (!keeper.must_rewind()) return;
  static_cast<void>(sweep_all_fields(server, shard).ok());  // keys must expire in any case
  const std::lock_guard turn(DatabaseInternals::indexes(shard.database()).commit_turn());
  const uint64_t rewound_ms = keeper.rewind_if_ahead();
  if (rewound_ms == 0) return;
  server.log(LogLevel::kWarning, "the clock went back; keys that had expired were deleted",
             {{"back_ms", std::to_string(rewound_ms)}});
}

Sweeper::Sweeper(ServerState* server, Shard* shard)
    : server_(*server),
      shard_(*shard),
      rank_builder_(server, shard),
      queue_(&server->threads.foreground) {
  schedule(kSweepInterval);
}

void Sweeper::schedule(std::chrono::nanoseconds delay) {
  queue_.submit_after(delay, [this] { schedule(step()); });
}

bool Sweeper::may_commit() const {
  return shard_.may_commit() && !server_.hooks->is_paused();
}

bool Sweeper::is_due() const {
  return shard_.engine().last_visible() != completed_.sequence ||
         shard_.engine().now_ms() >= completed_.first_expiry_ms;
}

// Each string that is split may have replaced an earlier one. Surveying four owners for each new id
// keeps such orphans at a fraction of the live strings. Splitting pauses while the surveys lag.
bool Sweeper::spend_new_ids(const Walk& walk) {
  constexpr uint64_t kIdsPerSurvey = kOwnersPerSurvey / 4;
  constexpr uint64_t kMaximumLagIds = 8192;
  const uint64_t next_id = shard_.ids.peek();
  if (walk.next_id == 0) spent_id_ = std::max(spent_id_, walk.first_new_id);
  if (server_.tunables.chunks_strings == 0 || spent_id_ > next_id) spent_id_ = next_id;
  shard_.sweeper_lags = next_id - spent_id_ > kMaximumLagIds;
  if (next_id - spent_id_ < kIdsPerSurvey) return false;
  spent_id_ += kIdsPerSurvey;
  return true;
}

std::chrono::nanoseconds Sweeper::step() {
  std::optional<Walk> walk = std::exchange(current_, std::nullopt);
  const Shard::Lease lease = shard_.try_lease();
  if (!lease || !may_commit()) return kSweepInterval;
  correct_expiry_clock(server_, shard_);
  if (!walk || walk->opening != shard_.openings) {
    if (!is_due()) return kSweepInterval;
    walk = Walk{.opening = shard_.openings,
                .sequence = shard_.engine().last_visible(),
                .first_new_id = shard_.ids.peek()};
  }
  const uint64_t begun_ns = steady_ns();
  const Result<bool> found = advance(&*walk);
  if (!found.ok()) {
    if (std::exchange(logged_, found.status().code()) != found.status().code() && may_commit()) {
      server_.log(LogLevel::kWarning, "sweeping failed", {{"error", found.status().to_string()}});
    }
    return kSweepInterval;
  }
  const std::chrono::nanoseconds pause((steady_ns() - begun_ns) *
                                       (spend_new_ids(*walk) || *found ? 1 : kSurveyPauseFactor));
  if (walk->next_id != 0) {
    current_ = walk;
    return pause;
  }
  completed_ = *walk;
  logged_ = StatusCode::kOk;
  return pause + kSweepInterval;
}

Result<bool> Sweeper::advance(Walk* walk) {
  ReadBuffer reads;
  OwnerSurvey survey;
  {
    const ReadBuffer::Scope buffered(&server_.threads.fetches, &reads);
    TransactionState snapshot(shard_.engine(), {.read_only = true});
    Store store(snapshot, shard_.ids);
    ASHLAR_TRY_ASSIGN(survey, survey_owners(store, walk->next_id, kOwnersPerSurvey));
  }
  // A replica cannot ask for a rank index, so a replicated database has one for each large set.
  if (shard_.engine().has_history()) {
    for (const auto& [database, name] : survey.unranked) shard_.rank_requests.add({database, name});
  }
  Status removed = remove(survey.orphans);
  // After another conflict the next walk tries again.
  if (!removed.ok() && !removed.is(StatusCode::kConflict)) return removed;
  if (!removed.ok()) walk->sequence = UINT64_MAX;
  walk->first_expiry_ms = std::min(walk->first_expiry_ms, survey.first_expiry_ms);
  walk->next_id = survey.next_id;
  for (const uint64_t id : survey.due_hashes) {
    Result<bool> has_more = sweep_fields(server_, shard_, id);
    // On a full disk the walk must still reach the orphans.
    const bool is_postponed =
        has_more.status().is(StatusCode::kConflict) || has_more.status().is(StatusCode::kNoSpace);
    if (!has_more.ok() && !is_postponed) return has_more;
    if (has_more.value_or(false)) {
      walk->next_id = id;
      break;
    }
  }
  return !survey.orphans.empty() || !survey.due_hashes.empty();
}

Status Sweeper::remove(std::span<const uint64_t> orphans) {
  std::size_t passed = 0;
  uint64_t removed = 0;
  const auto remove_some = [&](Store& store) -> Status {
    const TransactionState& transaction = store.transaction();
    passed = removed = 0;
    while (passed < orphans.size() && transaction.held_bytes() < kSweptBytesPerCommit) {
      const uint64_t changes = transaction.changes();
      ASHLAR_TRY_ASSIGN(const bool was_orphan, remove_orphan(store, orphans[passed]));
      if (was_orphan) ++removed;
      if (was_orphan || transaction.changes() == changes) ++passed;
    }
    return {};
  };
  for (; !orphans.empty(); orphans = orphans.subspan(passed)) {
    ASHLAR_TRY(write_in_background(server_, shard_, remove_some,
                                   [&] { server_.counters.swept_collections += removed; }));
  }
  return {};
}

}  // namespace ashlar::redis
