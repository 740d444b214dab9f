#include "cluster/gateway/unit.h"

#include <algorithm>
#include <optional>
#include <string>

#include "cluster/front/fan_out.h"
#include "cluster/front/lock_checks.h"
#include "server/run/tracking.h"

namespace ashlar::cluster {
namespace {

using redis::Command;

constexpr std::size_t kMaximumRunBytes = std::size_t{256} << 10;
// So many consecutive commands of one shard are worth a round of their own.
constexpr std::size_t kLongStretch = 32;
constexpr redis::CommandFlags kDataUse = redis::kRead | redis::kWrite;

// Inside ASH.BEGIN, only writes do: they are buffered, while each read may wait for a shard.
bool may_join_run(const redis::Client& client, const Command& command) {
  return (client.transaction == nullptr || command.has(redis::kWrite)) && command.has(kDataUse) &&
         command.keys[0].search != redis::KeySpec::Search::kPrefix &&
         command.keys[0].resource == redis::KeySpec::Resource::kKey &&
         !command.has(redis::kBlocking | redis::kNoMulti | redis::kSlow | redis::kScript |
                      redis::kUnsupported | redis::kPeersOnly);
}

// Returns the shard of its keys; null if it has none, or keys of several.
const ShardView* add_command(const Command& command, redis::Arguments arguments,
                             const Topology& topology, Unit* unit) {
  unit->flags |= command.flags;
  std::optional<const ShardView*> shard;
  const auto add_key = [&](std::size_t position) {
    const int slot = slot_of(arguments[position]);
    unit->slots.add(static_cast<LockId>(slot));
    if (unit->anchor < 0) unit->anchor = slot;
    const ShardView* const own = topology.of_slot(slot);
    shard = !shard || *shard == own ? own : nullptr;
  };
  if (command.has_single_key && arguments.size() > 1) {
    add_key(1);
  } else {
    std::ranges::for_each(command.key_positions(arguments), add_key);
  }
  if (!shard && covers_all_keys(command)) unit->slots.covers_shard = true;
  // SELECT has a cluster policy.
  const bool needs_own_node = !command.has(kDataUse | redis::kWholeShard | redis::kPublishes) &&
                              command.cluster.check == nullptr;
  if (needs_own_node || has_hidden_keys(command, arguments)) unit->spans_shards = true;
  return shard.value_or(nullptr);
}

void add_run(const redis::Client& client, const redis::Executor& executor, const Topology& topology,
             Unit* unit) {
  const ShardView* only =
      add_command(*client.request().command, client.arguments_of(client.request()), topology, unit);
  if (!client.route.is_gateway() || client.reply_mode != redis::ReplyMode::kOn ||
      client.has_caching_choice || !may_join_run(client, *client.request().command)) {
    return;
  }
  std::size_t bytes = 0;
  for (std::size_t at = client.next_request + 1; at < client.requests.size(); ++at) {
    const redis::Request& request = client.requests[at];
    const redis::Arguments arguments = client.arguments_of(request);
    for (const std::string_view argument : arguments) bytes += argument.size();
    if (bytes > kMaximumRunBytes || !executor.admits(client, request) ||
        !may_join_run(client, *request.command)) {
      return;
    }
    if (only != nullptr) {
      Unit next;
      if (add_command(*request.command, arguments, topology, &next) != only) only = nullptr;
      if (only == nullptr && unit->requests >= kLongStretch) return;
    }
    add_command(*request.command, arguments, topology, unit);
    unit->kind = Unit::Kind::kRun;
    ++unit->requests;
  }
}

// [TRACK-3] [TRACK-4] Only a unit that runs on the gateway tells which keys it has read or written.
bool is_tracked(const Unit& unit, const redis::Client& client, const redis::Tracking& tracking) {
  if ((unit.flags & (redis::kRead | redis::kScript)) != 0 && redis::may_cache_reply(client))
    return true;
  if (!unit.writes() || !tracking.has_clients()) return false;
  bool is_cached = client.tracker != nullptr;
  unit.for_each_command(client, [&](const Command& command, redis::Arguments arguments) {
    for (const std::size_t position : command.key_positions(arguments))
      is_cached = is_cached || tracking.has_readers(arguments[position]);
  });
  return is_cached;
}

void narrow_to_prefix(const Command& command, redis::Arguments arguments, Unit* unit) {
  const std::optional<std::string> prefix = prefix_of_one_slot(command, arguments);
  if (!prefix) return;
  unit->slots.covers_shard = false;
  unit->scans_shard = true;
  unit->anchor = slot_of(*prefix);
}

}  // namespace

Unit Unit::plan(redis::Client& client, const redis::ServerParts& parts, const Topology& topology) {
  Unit unit;
  const Command& first = *client.request().command;
  const redis::Arguments arguments = client.arguments_of(client.request());
  if (first.has(redis::kRunsQueue)) {
    unit.kind = Kind::kExec;
    unit.for_each_command(client, [&](const Command& command, redis::Arguments queued) {
      add_command(command, queued, topology, &unit);
    });
    for (const redis::Watch& watch : client.watches) {
      if (!client.route.is_gateway()) break;
      for (const LockId slot : static_cast<const RemoteWatch&>(*watch.key).locks.ids)
        unit.slots.add(slot);
    }
    if (client.slot >= 0) unit.slots.add(static_cast<LockId>(client.slot));
    if (!client.watches.empty()) unit.flags |= redis::kWrite;
  } else if (route_of(client).single_requests > 0) {
    --route_of(client).single_requests;
    add_command(first, arguments, topology, &unit);
  } else {
    add_run(client, parts.executor, topology, &unit);
  }
  if (unit.kind == Kind::kCommand && unit.slots.covers_shard)
    narrow_to_prefix(first, arguments, &unit);
  if (unit.anchor < 0)
    unit.anchor = unit.slots.ids.empty() ? 0 : static_cast<int>(unit.slots.ids[0]);
  unit.slots.add(static_cast<LockId>(unit.anchor));
  if ((unit.flags & redis::kWrite) != 0) unit.slots.mode = LockMode::kExclusive;
  unit.spans_shards = unit.spans_shards || !client.route.is_gateway() ||
                      is_tracked(unit, client, *parts.server.tracking);
  return unit;
}

void Unit::for_each_command(const redis::Client& client, const Visit& visit) const {
  if (kind != Kind::kExec) {
    for (const redis::Request& request :
         std::span(client.requests).subspan(client.next_request, requests))
      visit(*request.command, client.arguments_of(request));
    return;
  }
  std::vector<std::string_view> arguments;
  for (const redis::QueuedCommand& queued : std::span(*client.queue).first(client.queued_count)) {
    arguments.assign(queued.arguments.begin(), queued.arguments.end());
    visit(*queued.command, arguments);
  }
}

LockSet Unit::locks(const redis::Client& client) const {
  LockSet wanted{slots.mode};
  for (const LockId slot : slots.ids) wanted.add_anchor(slot);
  if (kind == Kind::kExec && client.route.is_gateway()) {
    for (const redis::Watch& watch : client.watches)
      wanted.merge(static_cast<const RemoteWatch&>(*watch.key).locks);
  } else if (kind == Kind::kExec) {
    add_local_watches(client, &wanted);
  }
  for_each_command(client, [&](const Command& command, redis::Arguments arguments) {
    const std::vector<std::size_t> positions = command.key_positions(arguments);
    for (const std::size_t position : positions) wanted.add_key(arguments[position]);
    if (!positions.empty() || !covers_all_keys(command)) return;
    const auto find_prefix = command.keys[0].find_prefix;
    wanted.add_prefix(find_prefix != nullptr ? find_prefix(arguments).value_or("") : "");
  });
  return wanted;
}

std::optional<std::size_t> Unit::bytes_in_batch(const redis::Client& client) const {
  bool may_share = client.tracker == nullptr && !slots.covers_shard;
  std::size_t bytes = 0;
  for_each_command(client, [&](const Command& command, redis::Arguments arguments) {
    may_share = may_share && may_join_run(client, command) && !has_hidden_keys(command, arguments);
    for (const std::string_view argument : arguments) bytes += argument.size();
  });
  return may_share ? std::optional(bytes) : std::nullopt;
}

std::vector<int> Unit::shards(const Topology& topology) const {
  std::vector<int> firsts;
  for (const LockId slot : slots.ids) {
    const ShardView* const shard = topology.of_slot(static_cast<int>(slot));
    if (shard != nullptr && (firsts.empty() || firsts.back() != shard->shape.slots.first))
      firsts.push_back(shard->shape.slots.first);
  }
  return firsts;
}

bool Unit::has_leaders(const Topology& topology) const {
  if (topology.has_all_leaders()) return true;
  return topology.is_complete() && !slots.covers_shard &&
         std::ranges::all_of(slots.ids, [&](LockId slot) {
           return topology.of_slot(static_cast<int>(slot))->leader != 0;
         });
}

const ShardView* Unit::only_shard(const Topology& topology) const {
  const ShardView* const shard = topology.of_slot(anchor);
  if (shard == nullptr || spans_shards) return nullptr;
  const SlotRange own = shard->shape.slots;
  const bool has_all = slots.covers_shard ? own == SlotRange::all()
                                          : own.contains(static_cast<int>(slots.ids.front())) &&
                                                own.contains(static_cast<int>(slots.ids.back()));
  return has_all ? shard : nullptr;
}

}  // namespace ashlar::cluster
