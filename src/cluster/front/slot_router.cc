#include "cluster/front/slot_router.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/front/lock_checks.h"
#include "index/index_catalogue.h"
#include "server/run/mailbox.h"
#include "server/run/transaction_commands.h"

namespace ashlar::cluster {
namespace {

using redis::Client;
using redis::Command;
using redis::command_error;

// A request waits for a leader until its shard has had none for so long.
constexpr uint64_t kLeaderWaitNs = 3'000'000'000;
constexpr uint64_t kRoutePollNs = 20'000'000;
constexpr redis::CommandFlags kWriteFlags =
    redis::kWrite | redis::kOwnCommit | redis::kCommitsAside;

Status cross_slot() {
  return command_error("CROSSSLOT Keys in request don't hash to the same slot");
}

// -1 if it has no keys.
Result<int> slot_of_keys(const Command& command, redis::Arguments arguments) {
  if (command.has_single_key) return arguments.size() > 1 ? slot_of(arguments[1]) : -1;
  int slot = -1;
  for (const std::size_t position : command.key_positions(arguments)) {
    const int of_key = slot_of(arguments[position]);
    if (slot >= 0 && of_key != slot) return cross_slot();
    slot = of_key;
  }
  return slot;
}

// A read that no node would run in this transaction leaves nothing of it undone.
bool prevents_commit(const Command& command, const Status& refusal) {
  const bool only_reads = command.has(redis::kRead) && !command.has(kWriteFlags);
  const redis::ErrorKind kind = redis::kind_of(refusal);
  return !only_reads || (kind != redis::ErrorKind::kCrossSlot && !redis::is_generic(kind));
}

bool enforces_uniqueness(const redis::Shard& shard) {
  const bool has_indexes = shard.engine().write_rules() % 2 != 0;  // [ENG-4]
  return has_indexes &&
         has_unique_index(*DatabaseInternals::indexes(shard.database()).shared_set());
}

// False if the client has to move for that.
bool stay_or_move(Client& client, const redis::Venue& venue,
                  const std::shared_ptr<redis::Shard>& shard) {
  if (&venue.shard == shard.get()) return true;
  client.shard = shard;
  client.destination = redis::Place::kLoop;
  return false;
}

Status route_nested(Client& client, const Command& command, redis::Arguments arguments) {
  ClientRoute::Running& running = route_of(client).running;
  if (running.is_meta) return {};
  ASHLAR_TRY(check_port(command, arguments, client.route.port));
  ASHLAR_TRY_ASSIGN(const int slot, slot_of_keys(command, arguments));
  if (slot < 0 && !covers_all_keys(command)) return {};
  if (slot < 0) {
    if (!running.has_all) return refuse_several_shards(command);
    return check_nested_locks(client, {.covers_shard = true});
  }
  if (running.slot >= 0 && slot != running.slot) {
    return command_error("CROSSSLOT a script may use only keys of one slot");
  }
  if (slot < running.first_slot || slot > running.last_slot) {
    // A script that declares no keys is undone, and routed again by the first key that it uses.
    if (client.transaction == nullptr && !route_of(client).group && !client.suspension.has_begun) {
      client.suspension.begin(0);
      client.suspension.memo = arguments[command.key_positions(arguments).front()];
      running.slot = slot;
    }
    return command_error("ERR Script attempted to access a non local key in a cluster node");
  }
  if (client.transaction != nullptr) client.transaction->slot = slot;
  if (std::exchange(running.slot, slot) == slot) return {};
  return check_nested_locks(client, {.ids = {static_cast<LockId>(slot)}});
}

}  // namespace

Status refuse_several_shards(const Command& command) {
  return command_error(
      redis::ErrorKind::kCrossShard,
      "'" + std::string(command.name) +
          "' would cover several shards here; send it by itself, or choose a shard with ASH.SHARD");
}

bool SlotRouter::run_on_node(Client& client, const redis::Venue& venue) const {
  return stay_or_move(client, venue, view_.context.server.shard);
}

std::optional<net::Address> SlotRouter::internal_address(const net::Address& announced) const {
  const auto topology = view_.context.directory.topology();
  std::optional<net::Address> address;
  for (const auto& [id, node] : topology->nodes) {
    // A dead node's successor may announce the same address.
    if (node.announced_address() == announced && (node.is_alive || !address))
      address = {node.entry.address.host, node.report.client_port};
  }
  return address;
}

Result<redis::ShardSlots> SlotRouter::slots_of(const redis::Shard& shard) const {
  for (const auto& replica : view_.replicas()) {
    const SlotRange slots = replica->slots();
    if (replica->shard.get() == &shard && !slots.empty())
      return redis::ShardSlots{view_.context.identity.cluster, slots.first, slots.last};
  }
  return redis::try_again("the shard has moved");
}

redis::Router::ShardLocator SlotRouter::shard_locator() const {
  return [topology = view_.context.directory.topology()](const Command& command,
                                                         redis::Arguments arguments) {
    const int slot = slot_of_keys(command, arguments).value_or(-1);
    const ShardView* const shard = slot < 0 ? nullptr : topology->of_slot(slot);
    return shard == nullptr ? std::nullopt : std::optional<uint32_t>(shard->group);
  };
}

void SlotRouter::note_refusal(Client& client, const Status& refusal) {
  if (client.transaction == nullptr) return;
  if (prevents_commit(*client.request().command, refusal)) client.transaction->is_incomplete = true;
  // A commit ends its transaction however it fails, or later writes would silently join that.
  if (client.request().command->has(redis::kOwnCommit)) client.roll_back();
}

Result<bool> SlotRouter::route_by_slot(Client& client, redis::Venue& venue) {
  const Command& command = *client.request().command;
  const redis::Arguments arguments = client.arguments_of(client.request());
  if (command.has(redis::kOwnCommit) && client.transaction != nullptr)
    ASHLAR_TRY(redis::check_complete(*client.transaction));
  const bool is_exec = command.has(redis::kRunsQueue) && client.is_in_multi();
  if (is_exec && client.queue_has_error) return true;
  Need need{.flags = is_exec ? client.queued_flags | command.flags : command.flags};
  if (route_of(client).group == kMetaGroup) {
    if (!is_exec && !command.has(redis::kRead | kWriteFlags | redis::kWholeShard | redis::kWatches))
      return true;
    need.group = kMetaGroup;
    return route_to(client, venue, need);
  }
  ASHLAR_TRY_ASSIGN(need.slot, slot_of_keys(command, arguments));
  const bool shares_slot = client.is_in_multi() || command.has(redis::kWatches);
  int* const shared_slot = client.transaction != nullptr ? &client.transaction->slot
                           : shares_slot                 ? &client.slot
                                                         : nullptr;
  if (shared_slot != nullptr && *shared_slot >= 0) {
    if (need.slot >= 0 && need.slot != *shared_slot) return cross_slot();
    if (is_exec || command.has(redis::kOwnCommit | redis::kScript)) {
      need.slot = *shared_slot;
    }
  }
  if (need.slot < 0 && client.suspension.has_begun && (is_exec || command.has(redis::kScript)))
    need.slot = slot_of(client.suspension.memo);  // see check_nested()
  if (need.slot < 0) return route_without_keys(client, venue, need);
  ASHLAR_TRY_ASSIGN(const bool runs_here, route_to(client, venue, need));
  if (runs_here && shared_slot != nullptr) *shared_slot = need.slot;
  return runs_here;
}

Result<bool> SlotRouter::route_without_keys(Client& client, redis::Venue& venue, Need need) {
  const Command& command = *client.request().command;
  const redis::OpenTransaction* const open = client.transaction.get();
  if (command.has(redis::kOwnCommit) && open != nullptr && open->group) {
    need.group = open->group;
    return route_to(client, venue, need);
  }
  need.group = route_of(client).group;
  if (covers_all_keys(command)) {
    const auto topology = view_.context.directory.topology();
    if (!need.group && topology->shards.size() > 1) return refuse_several_shards(command);
    if (!need.group) need.slot = 0;
    need.reads_all = command.has(redis::kRead | redis::kWrite);
    return route_to(client, venue, need);
  }
  // A script without keys, alone or in EXEC, starts on any shard that this node leads.
  const bool is_queued = client.is_in_multi() && !command.has(redis::kNotQueued);
  if ((need.flags & (redis::kRead | redis::kWrite)) == 0 || is_queued) {
    return (need.flags & (redis::kWriterThread | redis::kOwnCommit)) == 0 || is_queued ||
           run_on_node(client, venue);
  }
  for (const auto& replica : view_.replicas()) {
    if (!need.group && replica->group != kMetaGroup && replica->leadership.serves())
      need.group = replica->group;
  }
  return need.group ? route_to(client, venue, need) : run_on_node(client, venue);
}

Result<bool> SlotRouter::route_to(Client& client, redis::Venue& venue, const Need& need) {
  if (route_of(client).snapshot != 0 && need.group)
    return run_at_snapshot(client, venue, *need.group);
  const auto topology = view_.context.directory.topology();
  const ShardView* const shard =
      need.group ? topology->of_group(*need.group) : topology->of_slot(need.slot);
  if (need.group && shard == nullptr && topology->is_complete())
    return command_error("ERR there is no such shard");
  const std::shared_ptr<Replica> replica = shard == nullptr ? nullptr : view_.find(shard->group);
  if (replica != nullptr && !replica->shard->is_closed() &&
      (need.group || replica->owns(need.slot))) {
    if (replica->leadership.serves()) return run_on(client, venue, need, *replica, false);
    const bool only_reads = (need.flags & kWriteFlags) == 0 && client.transaction == nullptr &&
                            client.watches.empty() && (need.flags & redis::kWatches) == 0;
    if (route_of(client).reads_stale && only_reads && !replica->is_damaged() &&
        shard->shape.members.has_voter(replica->id) && replica->state().applied_index != 0) {
      return run_on(client, venue, need, *replica, true);
    }
  }
  return redirect(client, *topology, shard,
                  need.group && shard != nullptr ? shard->shape.slots.first : need.slot);
}

Result<bool> SlotRouter::redirect(Client& client, const Topology& topology, const ShardView* shard,
                                  int slot) const {
  const NodeId leader = shard == nullptr ? 0 : shard->leader;
  if (leader != 0 && leader != view_.self()) {
    return command_error("MOVED " + std::to_string(slot) + " " +
                         topology.node(leader)->client_address());
  }
  const uint64_t now_ns = redis::steady_ns();
  const uint64_t since_ns = shard == nullptr ? topology.built_ns : shard->leaderless_since_ns;
  if (leader == 0 && now_ns > since_ns + kLeaderWaitNs)
    return command_error("CLUSTERDOWN The cluster is down");
  client.suspension.wake_ns = now_ns + (leader == 0 ? 10 * kRoutePollNs : kRoutePollNs);
  client.suspension.is_over = [&directory = view_.context.directory, version = topology.version] {
    return directory.version() != version;
  };
  client.destination = redis::Place::kParked;
  return false;
}

// A cut's snapshot needs neither the leadership nor a look at the locks.
Result<bool> SlotRouter::run_at_snapshot(Client& client, redis::Venue& venue, GroupId group) const {
  const std::shared_ptr<Replica> replica = view_.find(group);
  const auto pinned =
      replica == nullptr ? nullptr : replica->participant.snapshots.find(route_of(client).snapshot);
  if (pinned == nullptr || venue.is_batch) return snapshot_is_lost();
  if (replica->shard->is_closed()) return redis::try_again("the shard is being split");
  if (!stay_or_move(client, venue, replica->shard)) return false;
  if (!pinned->is_in(venue.shard.engine())) return snapshot_is_lost();
  const ClientRoute& route = route_of(client);
  if (route.overlay != nullptr && venue.place != redis::Place::kScanner) {
    client.destination = redis::Place::kScanner;
    return false;
  }
  if (route.overlay != nullptr) venue.allow_trial_writes();
  venue.snapshot = pinned;
  ASHLAR_TRY(
      pinned->show(route.overlay != nullptr ? *route.overlay : Overlay(), &venue.transaction));
  if (!replica->is_clean_at(pinned->sequence()))
    client.own_slots = {slot_of, route.slots.first, route.slots.last};
  route_of(client).running = {-1, route_of(client).slots.first, route_of(client).slots.last, true};
  return true;
}

// [RAFT-5]
Result<bool> SlotRouter::run_on(Client& client, redis::Venue& venue, const Need& need,
                                Replica& replica, bool is_stale) {
  const Command& command = *client.request().command;
  if (client.is_in_multi() && !command.has(redis::kNotQueued)) return true;  // it is only queued
  redis::OpenTransaction* const open = client.transaction.get();
  if (open != nullptr && open->group && *open->group != replica.group) {
    return command_error(
        "TXABORTED the transaction's keys have moved to another shard; end it with ASH.ROLLBACK");
  }
  // Another leader may have given away the ids of the collections that it has created.
  if (open != nullptr && open->group && open->state->sequence() < replica.term_begins_at) {
    return command_error("TXABORTED the shard's leader has changed; run the transaction again");
  }
  if (!stay_or_move(client, venue, replica.shard)) return false;
  const bool begins = open != nullptr && !open->group;
  const bool reads = open == nullptr && !venue.is_batch && (need.flags & redis::kWrite) == 0 &&
                     (need.flags & redis::kRead) != 0;
  if ((begins || reads) && !is_stale &&
      std::ranges::count(route_of(client).confirmed, replica.group) == 0 &&
      !ASHLAR_MUTANT("read-without-read-index")) {
    route_of(client).confirming = replica.group;
    client.destination = redis::Place::kConfirming;
    return false;
  }
  const bool commits = open != nullptr && command.has(redis::kOwnCommit);
  const bool writes = open == nullptr ? (need.flags & redis::kWrite) != 0 : commits;
  const bool meets_locks =
      replica.group != kMetaGroup && !is_stale && !command.has(redis::kFiltersSlots);
  if (meets_locks) {
    const bool has_all = route_of(client).group || replica.slots() == SlotRange::all();
    const auto pass = open == nullptr ? pass_locks : pass_locks_in_transaction;
    const bool may_scan = open != nullptr && (need.slot < 0 || has_all);
    ASHLAR_TRY_ASSIGN(const bool is_free, pass(client, venue, replica.participant.locks,
                                               {need.slot, need.reads_all || may_scan, writes,
                                                has_all, *view_.context.server.commands}));
    if (!is_free) return false;
  }
  if (begins) {
    ASHLAR_TRY(redis::restart_transaction(view_.context.server, client));
    client.transaction->group = replica.group;
  }
  const SlotRange slots = replica.slots();
  const bool is_clean =
      replica.is_clean_at(open != nullptr ? open->state->sequence() : venue.transaction.sequence());
  if (need.group && !route_of(client).slots.empty() && slots != route_of(client).slots) {
    return redis::try_again("the shard was split");
  }
  if (need.reads_all && !need.group && slots != SlotRange::all())
    return redis::try_again("the shard was split");
  if (!is_clean) client.own_slots = {slot_of, slots.first, slots.last};
  if (replica.group == kMetaGroup) {
    route_of(client).running = {
        .slot = -1, .first_slot = 0, .last_slot = kSlotCount - 1, .has_all = true, .is_meta = true};
  } else {
    const int slot = need.reads_all ? -1 : need.slot;
    route_of(client).running = {slot, slots.first, slots.last,
                                route_of(client).group || slots == SlotRange::all()};
    ClientRoute::Running& running = route_of(client).running;
    if (meets_locks && open == nullptr) running.locks = &replica.participant.locks;
    running.sequence = venue.transaction.sequence();
    running.writes = writes;
    running.is_in_batch = venue.is_batch;
    client.route.is_wrapped = running.checks_unique_values =
        writes && venue.is_batch && slots != SlotRange::all() && enforces_uniqueness(venue.shard);
  }
  // An open transaction was confirmed before it took its snapshot.
  venue.needs_confirmation =
      venue.needs_confirmation ||
      (open == nullptr && !is_stale && !ASHLAR_MUTANT("read-without-read-index"));
  return true;
}

void SlotRouter::confirm(redis::ClientPointer client) {
  const auto hand_back = [client](bool is_confirmed) {
    if (is_confirmed) route_of(*client).confirmed.push_back(route_of(*client).confirming);
    redis::return_to_loop(*client);
  };
  const std::shared_ptr<Replica> replica = view_.find(route_of(*client).confirming);
  replica == nullptr ? hand_back(false) : replica->confirm_lead(hand_back);
}

Status SlotRouter::check_nested(redis::Session& session, const Command& command,
                                redis::Arguments arguments) const {
  Status routed = route_nested(static_cast<Client&>(session), command, arguments);
  if (!routed.ok() && session.transaction != nullptr) session.transaction->is_incomplete = true;
  return routed;
}

}  // namespace ashlar::cluster
