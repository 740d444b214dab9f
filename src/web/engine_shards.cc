#include "web/engine_shards.h"

#include <map>
#include <utility>

namespace ashlar::web {

cluster::SlotRouter* slot_router_of(const redis::ServerState& server) {
  return dynamic_cast<cluster::SlotRouter*>(server.router);
}

std::vector<LocalShard> local_shards(const redis::ServerState& server) {
  const cluster::SlotRouter* const router = slot_router_of(server);
  if (router == nullptr) return {{server.shard, nullptr}};
  // Each replica's slots are read once, since a snapshot may change them meanwhile.
  std::multimap<int, std::shared_ptr<cluster::Replica>> by_slot;
  for (const auto& replica : router->view().replicas()) {
    if (replica->group != cluster::kMetaGroup) by_slot.emplace(replica->slots().first, replica);
  }
  std::vector<LocalShard> shards;
  shards.reserve(by_slot.size());
  for (const auto& [slot, replica] : by_slot) shards.push_back({replica->shard, replica});
  return shards;
}

std::string shard_label(cluster::GroupId group) {
  return group == cluster::kMetaGroup ? "meta" : std::to_string(group);
}

}  // namespace ashlar::web
