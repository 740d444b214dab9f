#include "cluster/control/plan.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

namespace ashlar::cluster {
namespace {

using Action = Step::Action;
using Choice = std::optional<Step>;

// A node gets leaders only once it has been back for so long.
constexpr uint64_t kProbationNs = 1'000'000'000;
// A learner on a node that is dead for so long is given up.
constexpr uint64_t kLearnerPatienceNs = 30'000'000'000;
constexpr int kMostLearnersPerNode = 2;

class Planner {
 public:
  Planner(const Topology& topology, uint64_t now_ns) : topology_(topology), now_ns_(now_ns) {
    std::size_t active = 0;
    for (const auto& [id, node] : topology.nodes) {
      if (node.is_listed && node.entry.state == NodeState::kActive) ++active;
    }
    wanted_voters_ = std::min(active, kReplicasPerShard);
    for (const ShardView& shard : topology.shards) {
      for (const ReplicaId member : shard.shape.members.all()) ++load_[node_of(member)];
      for (const ReplicaId learner : shard.shape.members.learners) ++learners_[node_of(learner)];
      ++leads_[shard.leader];
    }
  }

  Choice choose() {
    if (wanted_voters_ == 0) return std::nullopt;
    if (Choice step = repair_meta()) return step;
    for (const auto rule : {&Planner::repair, &Planner::relieve_leader}) {
      for (const ShardView& shard : topology_.shards) {
        if (Choice step = shard.leader == 0 ? std::nullopt : (this->*rule)(shard)) return step;
      }
    }
    if (Choice step = relieve_leader(topology_.meta)) return step;
    if (!topology_.is_complete() || leads_.contains(0)) return std::nullopt;
    if (Choice step = retire_node()) return step;
    if (Choice step = learners_.empty() ? split_widest() : std::nullopt) return step;
    if (Choice step = learners_.empty() ? balance_replicas() : std::nullopt) return step;
    return balance_leaders();
  }

 private:
  bool is_alive(ReplicaId member) const {
    const NodeView* const node = topology_.node(node_of(member));
    return node != nullptr && node->is_alive;
  }

  // It has to go.
  bool is_unsound(const ShardView& shard, ReplicaId member) const {
    const NodeView* const node = topology_.node(node_of(member));
    if (node == nullptr) return false;
    const ReplicaReport* const report = node->report.find(shard.group);
    return node->entry.state != NodeState::kActive ||
           (report != nullptr && report->replica == member && report->is_damaged);
  }

  // A damaged replica goes on voting if its log is sound.
  bool can_vote(const ShardView& shard, ReplicaId member) const {
    const NodeView* const node = topology_.node(node_of(member));
    if (node == nullptr || !node->is_alive || !has_working_disk(*node)) return false;
    const ReplicaReport* const report = node->report.find(shard.group);
    return report == nullptr || !report->is_damaged || report->term != 0;
  }

  bool has_caught_up(const ShardView& shard, ReplicaId member) const {
    return is_alive(member) && std::ranges::count(shard.caught_up, member) > 0;
  }

  bool may_lead(const ShardView& shard, ReplicaId voter) const {
    const NodeView* const node = topology_.node(node_of(voter));
    return node != nullptr && node->is_fit() && now_ns_ - node->changed_ns >= kProbationNs &&
           has_caught_up(shard, voter);
  }

  // A damaged replica does not keep its node from getting a new one.
  static bool has_working_disk(const NodeView& node) {
    return node.report.problem.empty() ||
           std::ranges::any_of(node.report.replicas, &ReplicaReport::is_damaged);
  }

  static bool may_host(const NodeView& node) {
    return node.is_listed && node.entry.state == NodeState::kActive && node.is_alive &&
           !node.is_draining() && has_working_disk(node);
  }

  // To the voter that leads fewest shards.
  Choice transfer_away(const ShardView& shard) {
    ReplicaId best = 0;
    for (const ReplicaId voter : shard.shape.members.voters) {
      if (node_of(voter) == shard.leader || !may_lead(shard, voter)) continue;
      if (best == 0 || leads_of(node_of(voter)) < leads_of(node_of(best))) best = voter;
    }
    return best == 0 ? std::nullopt : Choice({Action::kTransfer, shard.group, best});
  }

  int leads_of(NodeId node) const { return leads_.contains(node) ? leads_.at(node) : 0; }

  // Only if a majority of the remaining voters can vote.
  Choice remove_voter(const ShardView& shard, ReplicaId voter) {
    const std::vector<ReplicaId>& voters = shard.shape.members.voters;
    const auto helps = [&](ReplicaId other) { return other != voter && can_vote(shard, other); };
    if (2 * static_cast<std::size_t>(std::ranges::count_if(voters, helps)) < voters.size())
      return std::nullopt;
    if (node_of(voter) == shard.leader) return transfer_away(shard);
    return Step{Action::kRemove, shard.group, voter};
  }

  std::size_t sound_voters(const ShardView& shard) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        shard.shape.members.voters, [&](ReplicaId voter) { return !is_unsound(shard, voter); }));
  }

  // The voter that is missed least.
  ReplicaId spare_voter(const ShardView& shard) {
    return *std::ranges::max_element(shard.shape.members.voters, {}, [&](ReplicaId voter) {
      return std::tuple(is_unsound(shard, voter), !can_vote(shard, voter), load_[node_of(voter)],
                        node_of(voter) != shard.leader);
    });
  }

  // The emptiest node without a member of the shard; 0 if there is none.
  NodeId best_host(const ShardView& shard) {
    NodeId best = 0;
    for (const auto& [id, node] : topology_.nodes) {
      if (!may_host(node) || shard.shape.members.on_node(id) != 0) continue;
      if (best == 0 || load_[id] < load_[best]) best = id;
    }
    return best;
  }

  // A voter is dropped before its replacement is there only to rebuild it on the same node.
  Choice shrink(const ShardView& shard) {
    const ReplicaId spare = spare_voter(shard);
    const std::size_t sound = sound_voters(shard);
    if (!is_unsound(shard, spare))
      return sound > wanted_voters_ ? remove_voter(shard, spare) : std::nullopt;
    const bool is_rebuilt = topology_.nodes.at(node_of(spare)).entry.state == NodeState::kActive;
    return sound >= wanted_voters_ || (is_rebuilt && sound > 0) ? remove_voter(shard, spare)
                                                                : std::nullopt;
  }

  Choice repair(const ShardView& shard) {
    const Members& members = shard.shape.members;
    if (!members.learners.empty()) {
      const ReplicaId learner = members.learners.front();
      const NodeView* const node = topology_.node(node_of(learner));
      const bool is_lost =
          node != nullptr && !node->is_alive && now_ns_ - node->changed_ns > kLearnerPatienceNs;
      if (is_lost || is_unsound(shard, learner)) return Step{Action::kRemove, shard.group, learner};
      return has_caught_up(shard, learner) ? Choice({Action::kPromote, shard.group, learner})
                                           : std::nullopt;
    }
    const NodeId host = sound_voters(shard) < wanted_voters_ ? best_host(shard) : 0;
    if (host == 0) return shrink(shard);
    const bool is_busy = learners_.contains(host) && learners_[host] >= kMostLearnersPerNode;
    return is_busy ? std::nullopt : Choice({Action::kAdd, shard.group, host});
  }

  // Every node has a member of the meta group, and those that do not vote stay learners.
  Choice repair_meta() {
    const ShardView& meta = topology_.meta;
    const Members& members = meta.shape.members;
    if (meta.leader == 0 || members.voters.empty()) return std::nullopt;
    for (const ReplicaId learner : members.learners) {
      const bool is_damaged =
          is_unsound(meta, learner) &&
          topology_.nodes.at(node_of(learner)).entry.state == NodeState::kActive;
      // A node that leaves needs the table of nodes until its shards have moved.
      if (is_damaged || (is_unsound(meta, learner) && load_[node_of(learner)] == 0)) {
        return Step{Action::kRemove, kMetaGroup, learner};
      }
      if (sound_voters(meta) < wanted_voters_ && !is_unsound(meta, learner) &&
          has_caught_up(meta, learner)) {
        return Step{Action::kPromote, kMetaGroup, learner};
      }
    }
    const NodeId host = best_host(meta);
    return host != 0 ? Choice({Action::kAdd, kMetaGroup, host}) : shrink(meta);
  }

  Choice relieve_leader(const ShardView& shard) {
    const NodeView* const node = topology_.node(shard.leader);
    return node == nullptr || node->is_fit() || !node->is_listed ? std::nullopt
                                                                 : transfer_away(shard);
  }

  Choice retire_node() {
    for (const auto& [id, node] : topology_.nodes) {
      if (node.entry.state == NodeState::kLeaving && load_[id] == 0 &&
          topology_.meta.shape.members.on_node(id) == 0) {
        return Step{Action::kRetire, kMetaGroup, id};
      }
    }
    return std::nullopt;
  }

  Choice split_widest() const {
    if (std::cmp_greater_equal(topology_.shards.size(), topology_.least_shards))
      return std::nullopt;
    const ShardView& widest = *std::ranges::max_element(
        topology_.shards, {}, [](const ShardView& shard) { return shard.shape.slots.size(); });
    const std::vector<ReplicaId>& voters = widest.shape.members.voters;
    // A replica that misses the split needs two snapshots.
    const bool is_ready =
        std::ranges::all_of(voters, [&](ReplicaId voter) { return has_caught_up(widest, voter); });
    return is_ready && voters.size() >= wanted_voters_ ? Choice({Action::kSplit, widest.group, 0})
                                                       : std::nullopt;
  }

  // Once the new replica votes, shrink() drops that of the fullest node.
  Choice balance_replicas() {
    Choice best;
    int widest_gap = 1;
    for (const ShardView& shard : topology_.shards) {
      const NodeId host = best_host(shard);
      if (host == 0 || shard.shape.members.voters.size() != wanted_voters_) continue;
      const int gap = load_[node_of(spare_voter(shard))] - load_[host];
      if (gap <= widest_gap) continue;
      widest_gap = gap;
      best = {Action::kAdd, shard.group, host};
    }
    return best;
  }

  // Looks for a chain of transfers from a node to one that leads two fewer, and takes its last
  // link.
  Choice balance_leaders() const {
    std::multimap<NodeId, const ShardView*> led;
    for (const ShardView& shard : topology_.shards) led.emplace(shard.leader, &shard);
    for (const auto& [source, count] : leads_) {
      std::vector<NodeId> reached{source};
      for (std::size_t i = 0; i < reached.size(); ++i) {
        for (auto [at, end] = led.equal_range(reached[i]); at != end; ++at) {
          for (const ReplicaId voter : at->second->shape.members.voters) {
            const NodeId node = node_of(voter);
            if (std::ranges::count(reached, node) > 0 || !may_lead(*at->second, voter)) continue;
            if (leads_of(node) + 2 <= count)
              return Step{Action::kTransfer, at->second->group, voter};
            if (leads_of(node) + 1 == count) reached.push_back(node);
          }
        }
      }
    }
    return std::nullopt;
  }

  const Topology& topology_;
  const uint64_t now_ns_;
  std::size_t wanted_voters_ = 0;
  // By node, of the shards. leads_[0] counts those without a leader.
  std::map<NodeId, int> load_;
  std::map<NodeId, int> learners_;
  std::map<NodeId, int> leads_;
};

}  // namespace

std::string Step::to_string() const {
  constexpr std::string_view kTexts[] = {"add a replica on node ",
                                         "promote the replica on node ",
                                         "remove the replica on node ",
                                         "move the leader to node ",
                                         "split",
                                         "forget node "};
  const std::string node = action == Action::kSplit ? "" : std::to_string(node_of(target));
  return folder_name_of(group) + ": " + std::string(kTexts[static_cast<std::size_t>(action)]) +
         node;
}

std::optional<Step> plan_step(const Topology& topology, uint64_t now_ns) {
  return Planner(topology, now_ns).choose();
}

bool is_settled(const Topology& topology) {
  const auto is_busy = [](const ShardView& shard) {
    const Members& members = shard.shape.members;
    return shard.leader == 0 || !members.learners.empty() || shard.shape.has_foreign_keys ||
           members.voters.size() > kReplicasPerShard;
  };
  const auto is_changing = [&](const auto& listed) {
    const auto& [id, node] = listed;
    if (node.entry.state != NodeState::kActive) return node.entry.state == NodeState::kLeaving;
    const auto lags = [&, node_id = id](const ShardView& shard) {
      const ReplicaId member = shard.shape.members.on_node(node_id);
      return member != 0 && std::ranges::count(shard.caught_up, member) == 0;
    };
    return !node.is_listed || !node.is_alive || !node.report.problem.empty() ||
           std::ranges::any_of(topology.shards, lags);
  };
  return topology.is_complete() && topology.meta.leader != 0 &&
         std::ranges::none_of(topology.shards, is_busy) &&
         std::ranges::none_of(topology.nodes, is_changing) && !plan_step(topology, UINT64_MAX);
}

}  // namespace ashlar::cluster
