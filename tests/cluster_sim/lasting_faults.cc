// Faults that never heal.
#include "cluster_sim/simulation.h"
#include "cluster_sim/transactions.h"
#include "cluster_sim/workload.h"

namespace ashlar::cluster_sim {
namespace {

constexpr uint64_t kForever = 1'000'000 * kSecond;

class LastingFault {
 public:
  explicit LastingFault(Cluster* cluster) : cluster_(*cluster), world_(cluster->world) {}

  void run() {
    world_.run_for(2 * kSecond + world_.random.below(kSecond));
    const NodeId first = pick_node(0);
    const NodeId second = pick_node(first);
    const auto before = cluster_.process(first)->topology();
    if (world_.random.one_in(3)) {
      cut_link(first, second);
    } else {
      lose(first);
      if (cluster_.machines.size() > 3) lose(second);
    }
    const std::vector<std::string> keys = keys_with_quorum(*before);
    world_.run_for(3 * kSecond);
    // The lists may stay in doubt then. Their clients go on asking, and must delay nobody else.
    if (keys.size() < before->shards.size()) {
      world_.note(0, "lost quorum");
      return keys.empty() ? void() : expect_progress(keys);
    }
    workload_.stop();
    world_.run_for(5 * kSecond);
    std::vector<std::string> lists(kLists);
    for (uint32_t list = 0; list < kLists; ++list) lists[list] = list_key(list);
    expect_progress(lists);
    if (!workload_.finish(60 * kSecond)) world_.fail("requests do not succeed");
    workload_.check_history();
  }

 private:
  NodeId pick_node(NodeId except) {
    const auto id = static_cast<NodeId>(world_.random.between(1, cluster_.machines.size()));
    return id != except ? id : pick_node(except);
  }

  void cut_link(NodeId one, NodeId other) {
    world_.note(one, "cut link", std::to_string(other));
    cluster_.cuts.insert({one, other});
    if (!world_.random.one_in(3)) cluster_.cuts.insert({other, one});
  }

  void lose(NodeId id) {
    Machine& machine = cluster_.machines.at(id);
    const std::string_view kind =
        world_.pick(std::array{"dead node", "frozen node", "hung disk", "deaf node", "mute node"});
    world_.note(id, kind);
    lost_.insert(id);
    machine.is_retired = kind == "dead node";
    if (kind == "dead node") cluster_.kill(machine);
    if (kind == "frozen node") machine.paused_until = kForever;
    if (kind == "hung disk") machine.disk_hangs_until = kForever;
    for (const auto& [other, its_machine] : cluster_.machines) {
      if (other != id && kind == "deaf node") cluster_.cuts.insert({other, id});
      if (other != id && kind == "mute node") cluster_.cuts.insert({id, other});
    }
  }

  // One for each such shard.
  std::vector<std::string> keys_with_quorum(const cluster::Topology& topology) const {
    std::vector<std::string> keys;
    for (const cluster::ShardView& shard : topology.shards) {
      const auto& voters = shard.shape.members.voters;
      const auto is_lost = [this](cluster::ReplicaId voter) {
        return lost_.contains(cluster::node_of(voter));
      };
      if (2 * std::ranges::count_if(voters, is_lost) >= std::ssize(voters)) continue;
      std::string& key = keys.emplace_back("k");
      while (!shard.shape.slots.contains(cluster::slot_of(key))) key += 'k';
    }
    return keys;
  }

  // Through every gateway that is left, within the time of one request.
  void expect_progress(const std::vector<std::string>& keys) {
    for (Process* const process : cluster_.processes()) {
      if (lost_.contains(process->id())) continue;
      const auto outcome = std::make_shared<std::optional<Status>>();
      process->after(
          0, [=] { process->tasks().start([=] { *outcome = touch_keys(*process, keys); }); });
      world_.run_until(cluster::kRequestTimeoutNs + 2 * kSecond,
                       [&] { return outcome->has_value(); });
      world_.expect(outcome->value_or(Status::busy("no answer")),
                    "a transaction on node " + std::to_string(process->id()));
    }
  }

  Cluster& cluster_;
  World& world_;
  Workload workload_{&cluster_, true};
  std::set<NodeId> lost_;
};

}  // namespace

Outcome simulate_lasting_fault(uint64_t seed, Focus /*focus*/, bool prints_trace) {
  const auto script = [](Cluster& cluster) { LastingFault(&cluster).run(); };
  return run_script(seed, static_cast<NodeId>(3 + seed % 3), script, prints_trace, 4);
}

}  // namespace ashlar::cluster_sim
