#include "cluster/group/node_context.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "db/engine.h"

namespace ashlar::cluster {

MemoryShares::MemoryShares(std::size_t node_bytes) {
  constexpr std::size_t kLargestLogBudget = std::size_t{256} << 20;
  // For the program, Go's runtime, the meta group, and the buffers between nodes.
  constexpr std::size_t kFixedBytes = std::size_t{48} << 20;
  log_bytes = std::clamp(node_bytes / 16, Options::kMinimumMemoryBudget, kLargestLogBudget);
  all_shards_bytes = node_bytes - std::min(node_bytes, log_bytes + kFixedBytes);
}

std::size_t MemoryShares::of_shard(const SlotRange& slots) const {
  return std::max(all_shards_bytes / kSlotCount * static_cast<std::size_t>(slots.size()),
                  Options::kMinimumMemoryBudget);
}

std::size_t MemoryShares::extra_for(const SlotRange& slots, std::span<const SlotRange> held) const {
  std::size_t unused_bytes = all_shards_bytes;
  std::size_t held_slots = 0;
  for (const SlotRange& each : held) {
    if (each.empty()) continue;
    unused_bytes -= std::min(unused_bytes, of_shard(each));
    held_slots += static_cast<std::size_t>(each.size());
  }
  return held_slots == 0 ? 0 : unused_bytes / held_slots * static_cast<std::size_t>(slots.size());
}

uint64_t GroupContext::log_limit() const {
  return space.log_limit(server.tunables.raft_log_bytes, replica_count);
}

std::string GroupContext::folder_of(GroupId group) const {
  return join_path(server.settings.dir, folder_name_of(group));
}

Options GroupContext::options_for(const SlotRange& slots) const {
  Options options = redis::database_options(server);
  options.memory_budget = memory.of_shard(slots);
  // The Raft log is what is synced before a reply.
  options.durability = Durability::kProcess;
  options.log_retention = options.log_retention / kSlotCount * static_cast<uint64_t>(slots.size());
  return options;
}

Result<std::unique_ptr<Database>> GroupContext::open_provisionally(
    const std::string& folder) const {
  Options options = options_for({});
  options.log_retention = server.tunables.backlog_bytes;
  EngineHosting brief = hosting;
  brief.is_brief = true;
  return DatabaseInternals::open_follower(folder, options, brief);
}

void GroupContext::log(LogLevel level, std::string_view event, GroupId group,
                       redis::LogField field) const {
  server.log(level, event, {{"group", folder_name_of(group)}, std::move(field)});
}

uint64_t GroupContext::required_format() const {
  return log_store.engine().format_version();
}

Status GroupContext::require_format(uint64_t version) const {
  return log_store.engine().require_format(version);
}

}  // namespace ashlar::cluster
