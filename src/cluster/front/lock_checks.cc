#include "cluster/front/lock_checks.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace ashlar::cluster {
namespace {

constexpr uint64_t kLockPollNs = 200'000'000;

}  // namespace

bool pass_locks(redis::Client& client, const redis::Venue& venue, LockTable& locks,
                const SlotUse& use) {
  const SequenceNumber snapshot = venue.transaction.sequence();
  if (locks.is_unused(snapshot)) return true;
  LockSet wanted{use.writes ? LockMode::kExclusive : LockMode::kShared, use.covers_shard};
  if (const auto& found = client.route.found) {
    wanted.ids.assign(found->slots.begin(), found->slots.end());
    wanted.covers_shard = wanted.covers_shard || found->uses_whole_shard;
  }
  if (use.slot >= 0) wanted.add(static_cast<LockId>(use.slot));
  if (!wanted.covers_shard && wanted.ids.empty()) return true;
  const LockTable::Verdict verdict = locks.check(wanted, snapshot, venue.is_batch);
  if (verdict == LockTable::Verdict::kFree) return true;
  client.destination = redis::Place::kLoop;
  if (verdict == LockTable::Verdict::kOldSnapshot) return false;
  std::shared_ptr<void>& kept = client.route.findings().turn;
  const auto turn = locks.line_up(wanted, std::static_pointer_cast<LockTable::Turn>(kept));
  kept = turn;
  client.suspension.wake_ns = redis::steady_ns() + kLockPollNs;
  client.suspension.is_over = [turn] { return turn->free_since_ns != 0; };
  client.destination = redis::Place::kParked;
  return false;
}

Status check_nested_locks(redis::Client& client, LockSet added) {
  redis::Route::Running& running = client.route.running;
  const auto* const locks = static_cast<const LockTable*>(running.locks);
  added.mode = running.writes ? LockMode::kExclusive : LockMode::kShared;
  // An optimistic run passes the locks afterwards.
  if (added.covers_shard) client.route.findings().uses_whole_shard = true;
  if (locks != nullptr && (added.covers_shard || !added.ids.empty()) &&
      !locks->is_unused(running.sequence) &&
      locks->check(added, running.sequence, running.is_in_batch) != LockTable::Verdict::kFree) {
    redis::Route::Findings& found = client.route.findings();
    for (const LockId id : added.ids) {
      const auto at = std::ranges::lower_bound(found.slots, static_cast<int>(id));
      if (at == found.slots.end() || *at != static_cast<int>(id))
        found.slots.insert(at, static_cast<int>(id));
    }
    running.is_interrupted = true;
  }
  return running.is_interrupted ? Status::busy("the command has to be routed again") : Status();
}

}  // namespace ashlar::cluster
