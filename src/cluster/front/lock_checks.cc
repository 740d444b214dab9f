#include "cluster/front/lock_checks.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "cluster/commit/branch_reads.h"
#include "cluster/front/part_commands.h"
#include "cluster/span/waiting.h"
#include "commands/core/local_watch.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kLockPollNs = 200'000'000;

// The keys that a request names, which a locked prefix delays only if it covers one [LOCK-3].
struct NamedKeys {
  LockSet locks;
  bool is_complete = true;  // it uses no other keys
};

// False unless a command that is routed to a whole shard reads one slot at most. Its prefix counts
// as a key, since a branch would lock any longer prefix as that slot.
bool name_scan(const redis::CommandTable& commands, redis::Arguments arguments, LockSet* locks) {
  arguments = unwrap_part(*commands.resolve(arguments), arguments);
  if (arguments.empty()) return true;
  const redis::Command* const command = commands.resolve(arguments);
  if (command == nullptr || !command->accepts_count(arguments.size()) ||
      !command->has(redis::kQuery))
    return false;
  const std::optional<std::string> prefix = prefix_of_one_slot(*command, arguments);
  if (prefix) locks->add_key(*prefix);
  return prefix.has_value();
}

// Nullopt if the request may use any slot of the shard.
std::optional<NamedKeys> name_keys(const redis::Client& client, const LockSet& slots,
                                   const redis::CommandTable& commands) {
  const redis::Command& first = *client.request().command;
  const redis::Arguments first_arguments = client.arguments_of(client.request());
  NamedKeys named{{slots.mode}, !route_of(client).found.has_remote_watches};
  if (slots.covers_shard) {
    if (client.transaction != nullptr || !name_scan(commands, first_arguments, &named.locks))
      return std::nullopt;
    return named;
  }
  for (const LockId slot : slots.ids) named.locks.add_anchor(slot);
  const auto add = [&](const redis::Command& command, redis::Arguments arguments) {
    const std::vector<std::size_t> positions = command.key_positions(arguments);
    for (const std::size_t position : positions) named.locks.add_key(arguments[position]);
    if (command.has(redis::kScript) || has_hidden_keys(command, arguments) ||
        (positions.empty() && covers_all_keys(command)))
      named.is_complete = false;
  };
  add(first, first_arguments);
  if (!client.is_in_multi()) return named;
  add_local_watches(client, &named.locks);
  for (const redis::QueuedCommand& queued : std::span(*client.queue).first(client.queued_count)) {
    add(*queued.command,
        std::vector<std::string_view>(queued.arguments.begin(), queued.arguments.end()));
  }
  return named;
}

// Whether an old branch, which may stay in doubt, holds other keys of the slots, but not these.
bool avoids_old_branch(const LockTable& locks, const LockSet& slots, const LockSet& keys) {
  const uint64_t now_ns = redis::steady_ns();
  return locks.find_old_branch(0, slots, kOldBranchMs, now_ns) != 0 &&
         locks.find_old_branch(0, keys, kOldBranchMs, now_ns) == 0;
}

LockSet slots_in_use(const ClientRoute::Findings& found, const SlotUse& use) {
  LockSet slots{use.writes ? LockMode::kExclusive : LockMode::kShared,
                use.covers_shard || found.uses_whole_shard};
  slots.ids.assign(found.slots.begin(), found.slots.end());
  if (use.slot >= 0) slots.add(static_cast<LockId>(use.slot));
  return slots;
}

Result<bool> obey(LockTable::Verdict verdict, redis::Client& client, LockTable& locks,
                  const LockSet& wanted) {
  ClientRoute::Findings& found = route_of(client).found;
  const uint64_t since_ns = std::exchange(found.locked_since_ns, 0);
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

}  // namespace

void add_local_watches(const redis::Client& client, LockSet* locks) {
  for (const redis::Watch& watch : client.watches)
    locks->add_key(name_of_stored(static_cast<const redis::LocalWatch&>(*watch.key).stored_key));
}

Result<bool> pass_locks(redis::Client& client, const redis::Venue& venue, LockTable& locks,
                        const SlotUse& use) {
  ClientRoute& route = route_of(client);
  const SequenceNumber snapshot = venue.transaction.sequence();
  if (locks.is_unused(snapshot)) {
    route.found.locked_since_ns = 0;
    return true;
  }
  LockSet wanted = slots_in_use(route.found, use);
  const LockTable::Verdict verdict =
      wanted.empty() ? LockTable::Verdict::kFree : locks.check(wanted, snapshot, venue.is_batch);
  const std::optional<NamedKeys> named = verdict == LockTable::Verdict::kLocked
                                             ? name_keys(client, wanted, use.commands)
                                             : std::nullopt;
  if (!named) return obey(verdict, client, locks, wanted);
  if (named->is_complete) {
    wanted = named->locks;
  } else if ((client.route.is_forwarded() || (!use.has_all && !client.route.is_peer())) &&
             avoids_old_branch(locks, wanted, named->locks)) {
    // A transaction across shards can lock each key when it uses it.
    route.found.spans_shards = true;
    if (!client.route.is_forwarded()) route.found.only_slot = use.slot;
    route.end_turn();
    client.destination = redis::Place::kLoop;
    return false;
  }
  return obey(locks.check(wanted, snapshot, venue.is_batch), client, locks, wanted);
}

Result<bool> pass_locks_in_transaction(redis::Client& client, const redis::Venue& venue,
                                       LockTable& locks, const SlotUse& use) {
  std::optional<LockSet>& used = route_of(client).transaction_keys;
  const bool begins = !client.transaction->group;
  const bool is_under_way = !begins && !use.writes;
  if (begins) used.reset();
  if (client.transaction->turn_id != 0 && !is_under_way) {
    // [TXN-7] A transaction across shards that has read here leaves no commit, but takes locks.
    std::optional<uint64_t>& period = route_of(client).transaction_idle_period;
    if (begins) period = locks.idle_period();
    client.transaction->state->allow_backdating(period && period == locks.idle_period());
  }
  if (is_under_way && !used) return true;
  LockSet wanted = slots_in_use(route_of(client).found, use);
  if (used && use.writes) {
    wanted = *used;
    wanted.mode = LockMode::kExclusive;
  } else if (used || (begins && client.transaction->is_deferred && !locks.is_unused(UINT64_MAX))) {
    const std::optional<NamedKeys> named = name_keys(client, wanted, use.commands);
    if (named && named->is_complete && (used || avoids_old_branch(locks, wanted, named->locks))) {
      wanted = named->locks;
      if (begins) used = wanted;
    }
  }
  if (used && is_under_way) used->merge(wanted);
  const SequenceNumber snapshot =
      is_under_way ? client.transaction->state->sequence() : venue.transaction.sequence();
  const LockTable::Verdict verdict =
      locks.is_unused(snapshot) ? LockTable::Verdict::kFree
                                : locks.check(wanted, snapshot, venue.is_batch && !is_under_way);
  if (is_under_way && verdict == LockTable::Verdict::kOldSnapshot)
    return redis::command_error("TXCONFLICT a transaction across shards may have changed the key");
  return obey(verdict, client, locks, wanted);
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
