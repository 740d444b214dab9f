#include "cluster_sim/replica_checks.h"

#include "cluster/control/plan.h"

namespace ashlar::cluster_sim {
namespace {

std::string name_of(const Replica& replica) {
  return cluster::folder_name_of(replica.group) + " on node " +
         std::to_string(raft::node_of(replica.id));
}

// Stores the value if it is the first for the key. Returns whether it equals the first.
template <typename Map>
bool agrees(Map* firsts, const typename Map::key_type& key,
            const typename Map::mapped_type& value) {
  return firsts->try_emplace(key, value).first->second == value;
}

std::string list_members(const std::vector<cluster::ReplicaId>& members) {
  std::string text;
  for (const cluster::ReplicaId member : members)
    text +=
        " " + std::to_string(raft::node_of(member)) + "@" + std::to_string(raft::birth_of(member));
  return text;
}

// [CLOCK-2] By the log's time, the earliest by which any reader may go.
Result<std::string> contents_of(const Replica& replica) {
  std::string contents;
  const auto cursor = replica.shard->engine().new_cursor({}, nullptr, replica.state().time_ms);
  for (; cursor->valid(); cursor->next()) {
    const std::string_view key = cursor->entry().key;
    if (replica.group != cluster::kMetaGroup && !is_system_key(key) &&
        !replica.owns(cluster::slot_of(key))) {
      return Status::corruption("the key " + std::string(key) + " is of another shard");
    }
    append_prefixed(&contents, key);
    append_prefixed(&contents, cursor->entry().value);
    append_varint(&contents, cursor->expires_at_ms());
  }
  ASHLAR_TRY(cursor->status());
  return contents;
}

}  // namespace

ReplicaChecks::ReplicaChecks(Cluster* cluster) : cluster_(*cluster), world_(cluster->world) {
  cluster_.on_applied = [this](const Process& process) {
    for (const auto& replica : process.host().all()) inspect(*replica);
  };
}

void ReplicaChecks::inspect(const Replica& replica) {
  if (replica.is_damaged()) world_.expect(replica.problem(), name_of(replica));
  if (replica.shard->is_closed()) return;
  const uint64_t term = replica.leadership.serving_term();
  if (term != 0 && !agrees(&leaders_, {replica.group, term}, replica.id))
    world_.fail(name_of(replica) + " is a second leader of term " + std::to_string(term));
  const cluster::ShardState state = replica.state();
  std::string encoded = state.encode_applied(kNewestFormat);
  state.shape.append_to(&encoded);
  append_varint(&encoded, replica.shard->engine().last_visible());
  if (!agrees(&states_, {replica.group, state.applied_index}, encoded))
    world_.fail(name_of(replica) + " differs at index " + std::to_string(state.applied_index));
}

std::string ReplicaChecks::find_unrest() const {
  std::map<GroupId, uint64_t> applied;
  for (const auto& [id, machine] : cluster_.machines) {
    if (machine.is_retired) continue;
    const std::string node = "node " + std::to_string(id);
    if (machine.process == nullptr) return node + " is down";
    const auto topology = machine.process->topology();
    if (!cluster::is_settled(*topology)) return node + " sees no settled cluster";
    for (const auto& replica : machine.process->host().all()) {
      const cluster::ShardView* const view = topology->of_group(replica->group);
      if (view == nullptr || !view->shape.members.has(replica->id))
        return name_of(*replica) + " is no member";
      if (!agrees(&applied, replica->group, replica->state().applied_index))
        return name_of(*replica) + " has another applied index";
    }
  }
  return {};
}

std::string ReplicaChecks::describe() const {
  std::string text;
  for (const Process* process : cluster_.processes()) {
    for (const auto& replica : process->host().all()) {
      const cluster::ShardState state = replica->state();
      text += "\n  " + name_of(*replica) + (replica->leadership.serves() ? " leads" : "") +
              ": slots " + state.shape.slots.to_string() + ", term " +
              std::to_string(replica->raft_progress.term) + ", committed " +
              std::to_string(replica->raft_progress.commit_index) + ", applied " +
              std::to_string(state.applied_index) + ", voters" +
              list_members(state.shape.members.voters) + ", learners" +
              list_members(state.shape.members.learners) + ", " + replica->problem().to_string();
    }
  }
  return text;
}

void ReplicaChecks::compare_contents() {
  std::map<GroupId, std::string> firsts;
  for (const Process* process : cluster_.processes()) {
    for (const auto& replica : process->host().all()) {
      const Result<std::string> contents = contents_of(*replica);
      if (!world_.expect(contents.status(), name_of(*replica))) return;
      world_.hash(*contents);
      if (!agrees(&firsts, replica->group, *contents))
        world_.fail(name_of(*replica) + " has other keys or values");
    }
  }
}

}  // namespace ashlar::cluster_sim
