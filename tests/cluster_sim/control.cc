#include "cluster_sim/control.h"

#include <algorithm>
#include <array>

namespace ashlar::cluster_sim {
namespace {

using cluster::NodeState;
using cluster::NodeTable;
using Action = cluster::Step::Action;

constexpr uint64_t kPlanInterval = 150 * kMillisecond;
constexpr std::size_t kMaximumNodes = 6;
constexpr std::size_t kMaximumShards = 4;

void edit_table(
    Process& leader, const std::function<void(NodeTable*)>& edit,
    const World::Event& committed = [] {}) {
  const auto body = [&](Replica& /*meta*/, TransactionState& transaction) -> Status {
    std::string bytes;
    ASHLAR_TRY(transaction.get(cluster::kNodeTableKey, &bytes, nullptr));
    ASHLAR_TRY_ASSIGN(NodeTable table, NodeTable::decode(bytes));
    edit(&table);
    return transaction.set(cluster::kNodeTableKey, table.encode(), {});
  };
  leader.transact(cluster::kMetaGroup, body, [committed](const Status& outcome) {
    if (outcome.ok()) committed();
  });
}

void change_members(Process& leader, const cluster::Step& step, uint64_t members_index) {
  using enum cluster::MemberChange;
  const std::shared_ptr<Replica> replica = leader.led_replica(step.group);
  if (replica == nullptr) return;
  const auto change =
      std::array{kAdd, kPromote, kRemove, kTransfer}.at(static_cast<std::size_t>(step.action));
  leader.host().post(step.group, replica->id, [=](cluster::RaftGroup* group) {
    if (group != nullptr)
      static_cast<void>(group->change_members(change, step.target, members_index).ok());
  });
}

// The server's command waits for the commit turn.
void propose_split(Process& leader, const cluster::ShardView& shard, const std::string& body) {
  const std::shared_ptr<Replica> replica = leader.led_replica(shard.group);
  if (replica == nullptr || replica->state().shape.slots_index != shard.shape.slots_index) return;
  if (const std::shared_ptr<void> turn = replica->take_turn()) {
    const auto done = [turn](const Status& /*outcome*/) {};
    static_cast<void>(replica->propose(cluster::Proposed::kSplit, body, done).ok());
  } else {
    leader.after(10 * kMillisecond, [=, &leader] { propose_split(leader, shard, body); });
  }
}

}  // namespace

Control::Control(Cluster* cluster)
    : cluster_(*cluster),
      world_(cluster->world),
      rebuild_after_(world_.random.one_in(3) ? kSecond : 0) {
  run_round();
}

void Control::on_balancer(const std::function<void(Process&)>& action) {
  const std::vector<Process*> leaders = cluster_.leaders(cluster::kMetaGroup);
  if (leaders.empty()) return;
  Process* const leader = world_.pick(leaders);
  leader->after(0, [leader, action] {
    if (!leader->topology()->shards.empty()) action(*leader);
  });
}

void Control::run_round() {
  const std::vector<Process*> leaders = cluster_.leaders(cluster::kMetaGroup);
  if (!leaders.empty()) follow_table(*leaders.front()->topology());
  on_balancer([this](Process& balancer) {
    const auto topology = balancer.topology();
    if (topology->meta.leader != balancer.id()) return;
    if (const auto step = cluster::plan_step(*topology, balancer.now_ns(), rebuild_after_))
      take(balancer, *step);
  });
  world_.after(kPlanInterval, [this] { run_round(); });
}

// Starts the nodes that have joined, and ends those that were removed.
void Control::follow_table(const cluster::Topology& topology) {
  for (const auto& [id, node] : topology.nodes) {
    if (!cluster_.machines.contains(id)) cluster_.add_machine(id);
    Machine& machine = cluster_.machines.at(id);
    if (node.entry.state != NodeState::kRemoved || std::exchange(machine.is_retired, true))
      continue;
    world_.note(id, "node retired");
    cluster_.kill(machine);
  }
}

void Control::take(Process& balancer, const cluster::Step& step) {
  world_.note(balancer.id(), "balancing", step.to_string());
  if (step.action == Action::kRetire) {
    return edit_table(balancer, [&](NodeTable* table) {
      table->nodes.at(static_cast<NodeId>(step.target)).state = NodeState::kRemoved;
    });
  }
  if (step.action > Action::kRetire) return world_.fail("an unexpected step: " + step.to_string());
  const cluster::ShardView shard = *balancer.topology()->of_group(step.group);
  if (step.action == Action::kSplit) return split(balancer, shard);
  cluster_.send(balancer.id(), shard.leader, [step, shard](Process& leader) {
    change_members(leader, step, shard.shape.members_index);
  });
}

void Control::split(Process& balancer, const cluster::ShardView& shard) {
  const int first_slot = shard.shape.slots.first + shard.shape.slots.size() / 2;
  const auto body = std::make_shared<std::string>();
  const auto name_child = [&](NodeTable* table) {
    append_varint(body.get(), table->next_group++);
    append_varint(body.get(), static_cast<uint64_t>(first_slot));
  };
  edit_table(balancer, name_child, [this, from = balancer.id(), shard, body] {
    cluster_.send(from, shard.leader,
                  [=](Process& leader) { propose_split(leader, shard, *body); });
  });
}

void Control::add_node() {
  on_balancer([](Process& balancer) {
    edit_table(balancer, [](NodeTable* table) {
      if (table->nodes.size() == kMaximumNodes) return;
      const NodeId id = table->next_node++;
      table->nodes[id] = {address_of(id), id};
    });
  });
}

void Control::remove_node() {
  on_balancer([this](Process& balancer) {
    edit_table(balancer, [this](NodeTable* table) {
      std::vector<cluster::NodeEntry*> active;
      for (auto& [id, node] : table->nodes) {
        if (node.state == NodeState::kActive) active.push_back(&node);
      }
      if (active.size() > 1) world_.pick(active)->state = NodeState::kLeaving;
    });
  });
}

void Control::split_shard() {
  on_balancer([this](Process& balancer) {
    const std::vector<cluster::ShardView> shards = balancer.topology()->shards;
    if (shards.size() < kMaximumShards)
      take(balancer, {Action::kSplit, world_.pick(shards).group, 0});
  });
}

void Control::move_leader() {
  on_balancer([this](Process& balancer) {
    const cluster::ShardView shard = world_.pick(balancer.topology()->shards);
    take(balancer, {Action::kTransfer, shard.group, world_.pick(shard.shape.members.voters)});
  });
}

}  // namespace ashlar::cluster_sim
