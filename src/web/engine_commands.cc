#include "web/engine_commands.h"

#include <algorithm>
#include <optional>
#include <string>

#include "api/approximate_size.h"
#include "commands/core/call.h"
#include "commands/core/session.h"
#include "web/engine_json.h"
#include "web/engine_key_versions.h"
#include "web/engine_picture.h"
#include "web/engine_shards.h"
#include "web/tree_command.h"

namespace ashlar::web::engine_commands {
namespace {

using redis::Call;
using redis::ServerState;
using redis::Shard;

// The shards of a node share the first number of items, but each gets at least the second.
constexpr std::size_t kPartitionItems = 64;
constexpr std::size_t kLeastPartitionItems = 4;

std::optional<uint64_t> node_number(const ServerState& server) {
  const cluster::SlotRouter* const router = slot_router_of(server);
  if (router == nullptr || router->view().self() == 0) return std::nullopt;
  return router->view().self();
}

std::optional<uint64_t> shard_number(const LocalShard& local) {
  if (local.replica == nullptr) return std::nullopt;
  return local.replica->group;
}

std::optional<std::string> slots_text(const LocalShard& local) {
  if (local.replica == nullptr) return std::nullopt;
  const cluster::SlotRange slots = local.replica->slots();
  return slots.empty() ? "" : slots.to_string();
}

std::string_view role_of(const LocalShard& local) {
  if (local.replica != nullptr) return local.replica->leadership.serves() ? "leader" : "follower";
  return local.shard->is_following ? "replica" : "primary";
}

Status being_replaced() {
  return redis::try_again("the database is being replaced");
}

std::string picture_of(Shard& shard, std::size_t most_partitions) {
  const Shard::Lease lease = shard.try_lease();
  return lease ? engine_picture(shard.engine(), most_partitions) : "null";
}

Status describe(const ServerState& server, Call& call) {
  const std::vector<LocalShard> shards = local_shards(server);
  const std::size_t share = kPartitionItems / std::max<std::size_t>(shards.size(), 1);
  const std::size_t most_partitions = std::max(share, kLeastPartitionItems);
  const auto shard_json = [&](const LocalShard& local) {
    JsonObject item;
    add_nullable(&item, "shard", shard_number(local));
    add_nullable(&item, "slots", slots_text(local));
    item.add("role", role_of(local));
    item.raw("engine", picture_of(*local.shard, most_partitions));
    return item.finish();
  };
  JsonObject json;
  add_nullable(&json, "node", node_number(server));
  json.raw("shards", json_array(shards, shard_json));
  call.reply.bulk(json.finish());
  return {};
}

// In a cluster, the replica here if there is one, whether it leads or not.
Result<LocalShard> shard_of_key(const ServerState& server, std::string_view key) {
  const cluster::SlotRouter* const router = slot_router_of(server);
  if (router == nullptr) return LocalShard{server.shard, nullptr};
  const int slot = cluster::slot_of(key);
  const auto topology = router->view().context.directory.topology();
  const cluster::ShardView* const shard = topology->of_slot(slot);
  const auto replica = shard == nullptr ? nullptr : router->view().find(shard->group);
  if (replica != nullptr && replica->owns(slot) && !replica->is_damaged())
    return LocalShard{replica->shard, replica};
  if (shard == nullptr || shard->leader == 0 || shard->leader == router->view().self())
    return redis::try_again("the key's shard has no leader");
  return redis::command_error("MOVED " + std::to_string(slot) + " " +
                              topology->node(shard->leader)->client_address());
}

Status locate(const ServerState& server, Call& call) {
  ASHLAR_TRY_ASSIGN(const LocalShard local, shard_of_key(server, call.args[1]));
  const Shard::Lease lease = local.shard->try_lease();
  if (!lease) return being_replaced();
  JsonObject json;
  json.add("key", display_text(call.args[1]));
  add_nullable(&json, "node", node_number(server));
  add_nullable(&json, "shard", shard_number(local));
  std::string buffer;
  const std::string_view stored = redis::stored_key(call.key(1), &buffer);
  ASHLAR_TRY(add_key_versions(local.shard->engine(), stored, !call.session.is_restricted, &json));
  call.reply.bulk(json.finish());
  return {};
}

Status estimate_size(const ServerState& server, Call& call) {
  uint64_t bytes = 0;
  for (const LocalShard& local : local_shards(server)) {
    if (local.replica != nullptr && local.replica->is_damaged()) continue;
    const Shard::Lease lease = local.shard->try_lease();
    if (!lease) return being_replaced();
    for (const auto& range : redis::stored_ranges_of(call.database, call.args[1], call.args[2])) {
      ASHLAR_TRY_ASSIGN(const uint64_t more, approximate_stored_size(local.shard->engine(), range));
      bytes += more;
    }
  }
  call.reply.integer(static_cast<int64_t>(bytes));
  return {};
}

Status flush(const ServerState& server, Call& call) {
  for (const LocalShard& local : local_shards(server)) {
    if (local.replica != nullptr && local.replica->is_damaged()) continue;
    ASHLAR_TRY(call.allowance().spend(0));
    const Shard::Lease lease = local.shard->try_lease();
    if (!lease) return being_replaced();
    ASHLAR_TRY(local.shard->engine().flush());
  }
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::web::engine_commands

namespace ashlar::web {

void add_engine_commands(redis::ServerState* server) {
  namespace run = engine_commands;
  // On a worker, they see the client's earlier writes and delay no event loop.
  constexpr redis::CommandFlags kFlags =
      redis::kSlow | redis::kOnNode | redis::kNoMulti | redis::kNoScript | redis::kNoTransaction;
  const auto with_server = [server](Status (*handler)(const redis::ServerState&, redis::Call&)) {
    return [server, handler](redis::Call& call) { return handler(*server, call); };
  };
  server->commands->add(
      "ashlar",
      {{"ash.engine", 1, kFlags | redis::kAdmin, "@ashlar", redis::all_keys(redis::use::kRead),
        with_server(run::describe),
        "Describes the WAL, memtables, SSTables, flushes and compactions, as JSON."},
       {"ash.locate", 2, kFlags, "@read @dangerous @ashlar", redis::key_at(1, redis::use::kRead),
        with_server(run::locate), "Tells where each version of a key is stored, as JSON.",
        redis::cluster_role(redis::ClusterRole::kLocate)},
       {"ash.size", 3, kFlags, "@read @ashlar", redis::all_keys(redis::use::kRead),
        with_server(run::estimate_size), "Estimates the stored bytes of a range of keys.",
        redis::cluster_role(redis::ClusterRole::kSize)},
       {"ash.flush", 1, kFlags | redis::kAdmin, "@ashlar", redis::kNoKeys, with_server(run::flush),
        "Writes the memtables to SSTables. It deletes nothing.",
        redis::cluster_role(redis::ClusterRole::kFlushMemtables)}});
  add_tree_command(server->commands.get());
}

}  // namespace ashlar::web
