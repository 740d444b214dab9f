#include "cluster/front/lock_checks.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/span/waiting.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kLockPollNs = 200'000'000;

// [LOCK-3] False if the request may use keys that its arguments do not name.
bool name_keys(const redis::Client& client, LockSet* wanted) {
  if (wanted->covers_shard || client.transaction != nullptr || !client.watches.empty() ||
      route_of(client).found.has_remote_watches)
    return false;
  LockSet named{wanted->mode};
  for (const LockId slot : wanted->ids) named.add_anchor(slot);
  const auto add = [&](const redis::Command& command, redis::Arguments arguments) {
    const std::vector<std::size_t> positions = command.key_positions(arguments);
    for (const std::size_t position : positions) named.add_key(arguments[position]);
    return !command.has(redis::kScript) && !has_hidden_keys(command, arguments) &&
           !(positions.empty() && covers_all_keys(command));
  };
  if (!add(*client.request().command, client.arguments_of(client.request()))) return false;
  for (std::size_t at = 0; client.is_in_multi() && at < client.queued_count; ++at) {
    const redis::QueuedCommand& queued = (*client.queue)[at];
    if (!add(*queued.command,
             std::vector<std::string_view>(queued.arguments.begin(), queued.arguments.end())))
      return false;
  }
  *wanted = std::move(named);
  return true;
}

}  // namespace

Result<bool> pass_locks(redis::Client& client, const redis::Venue& venue, LockTable& locks,
                        const SlotUse& use) {
  ClientRoute::Findings& found = route_of(client).found;
  const uint64_t since_ns = std::exchange(found.locked_since_ns, 0);
  const SequenceNumber snapshot = venue.transaction.sequence();
  if (locks.is_unused(snapshot)) return true;
  LockSet wanted{use.writes ? LockMode::kExclusive : LockMode::kShared,
                 use.covers_shard || found.uses_whole_shard};
  wanted.ids.assign(found.slots.begin(), found.slots.end());
  if (use.slot >= 0) wanted.add(static_cast<LockId>(use.slot));
  if (!wanted.covers_shard && wanted.ids.empty()) return true;
  LockTable::Verdict verdict = locks.check(wanted, snapshot, venue.is_batch);
  if (verdict == LockTable::Verdict::kLocked && name_keys(client, &wanted))
    verdict = locks.check(wanted, snapshot, venue.is_batch);
  if (verdict == LockTable::Verdict::kFree) return true;
  const uint64_t now_ns = redis::steady_ns();
  found.locked_since_ns = since_ns != 0 ? since_ns : now_ns;
  client.destination = redis::Place::kLoop;
  if (verdict == LockTable::Verdict::kOldSnapshot) return false;
  if (now_ns - found.locked_since_ns > route_of(client).lock_timeout_ns)
    return Patience::failure(Outcome::kBusy);
  found.turn = locks.line_up(wanted, found.turn);
  client.suspension.wake_ns = now_ns + kLockPollNs;
  client.suspension.is_over = [turn = found.turn] { return turn->free_since_ns != 0; };
  client.destination = redis::Place::kParked;
  return false;
}

Status check_nested_locks(redis::Client& client, LockSet added) {
  ClientRoute::Running& running = route_of(client).running;
  const LockTable* const locks = running.locks;
  added.mode = running.writes ? LockMode::kExclusive : LockMode::kShared;
  // An optimistic run passes the locks afterwards.
  if (added.covers_shard) route_of(client).found.uses_whole_shard = true;
  if (locks != nullptr && (added.covers_shard || !added.ids.empty()) &&
      !locks->is_unused(running.sequence) &&
      locks->check(added, running.sequence, running.is_in_batch) != LockTable::Verdict::kFree) {
    for (const LockId id : added.ids) route_of(client).add_slot(static_cast<int>(id));
    running.is_interrupted = true;
  }
  return running.is_interrupted ? Status::busy("the command has to be routed again") : Status();
}

}  // namespace ashlar::cluster
