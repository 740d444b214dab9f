#include "cluster/control/plan.h"

#include <algorithm>
#include <climits>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/control/redundancy.h"
#include "cluster/model/directory.h"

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
  Planner(const Topology& topology, uint64_t now_ns, uint64_t rebuild_after_ns)
      : topology_(topology), now_ns_(now_ns), rebuild_after_ns_(rebuild_after_ns) {
    std::size_t active = 0;
    for (const auto& [id, node] : topology.nodes) {
      if (node.is_active()) ++active;
    }
    wanted_voters_ = std::min(active, topology.replicas);
    for (const ShardView& shard : topology.shards) {
      for (const ReplicaId member : shard.shape.members.all()) ++load_[node_of(member)];
      for (const ReplicaId learner : shard.shape.members.learners) ++learners_[node_of(learner)];
      ++leads_[shard.leader];
    }
  }

  Choice choose() {
    if (wanted_voters_ == 0) return std::nullopt;
    if (Choice step = follow_settings()) return step;
    if (Choice step = repair_meta()) return step;
    for (const auto rule : {&Planner::repair, &Planner::relieve_leader}) {
      for (const ShardView& shard : topology_.shards) {
        if (Choice step = shard.leader == 0 ? std::nullopt : (this->*rule)(shard)) return step;
      }
    }
    if (Choice step = relieve_leader(topology_.meta)) return step;
    if (!has_all_leaders()) return std::nullopt;
    if (Choice step = retire_node()) return step;
    if (Choice step = learners_.empty() ? split_widest() : std::nullopt) return step;
    if (Choice step = learners_.empty() ? balance_replicas() : std::nullopt) return step;
    return balance_leaders();
  }

  bool expects_replicas(NodeId id) {
    const NodeView* const node = topology_.node(id);
    if (node == nullptr || !may_host(*node)) return false;
    if (!votes_in(topology_.meta, id) && should_vote_in_meta(id)) return true;
    const bool balances = has_all_leaders();
    return std::ranges::any_of(topology_.shards, [&](const ShardView& shard) {
      const Members& members = shard.shape.members;
      if (shard.leader == 0 || members.on_node(id) != 0) return false;
      return sound_voters(shard) + members.learners.size() < wanted_voters_ ||
             (balances && gain_of_move(shard, id) > kNoGain);
    });
  }

 private:
  // What a move improves: first the spread over zones, then the gap between two nodes' replicas.
  using Gain = std::pair<int, int>;
  static constexpr Gain kNoGain{0, 1};
  // Taking a dead node's place is worth more than any gap.
  static constexpr int kReplacementGain = INT_MAX;

  bool has_all_leaders() const { return topology_.is_complete() && !leads_.contains(0); }

  bool is_down_for(ReplicaId member, uint64_t duration_ns) const {
    const NodeView* const node = topology_.node(node_of(member));
    return node != nullptr && !node->is_up() && now_ns_ - node->changed_ns >= duration_ns;
  }

  // Whether `host` joined while the other node was down, and that is still down.
  bool is_replacement(NodeId host, NodeId other) const {
    const uint64_t joined_ns = topology_.nodes.at(host).joined_ns;
    const NodeView* const node = topology_.node(other);
    return joined_ns != 0 && node != nullptr && !node->is_up() &&
           node->changed_ns <= joined_ns + Directory::kSilenceNs;
  }

  bool is_leaving(ReplicaId member) const {
    const NodeView* const node = topology_.node(node_of(member));
    return node != nullptr && node->entry.state != NodeState::kActive;
  }

  // Whether the member is damaged, on a node that stays.
  bool needs_rebuild(const ShardView& shard, ReplicaId member) const {
    const NodeView* const node = topology_.node(node_of(member));
    if (node == nullptr || is_leaving(member)) return false;
    const ReplicaReport* const report = node->report.find(shard.group);
    return report != nullptr && report->replica == member && report->is_damaged;
  }

  // It has to go.
  bool is_unsound(const ShardView& shard, ReplicaId member) const {
    return is_leaving(member) || needs_rebuild(shard, member) ||
           (rebuild_after_ns_ != 0 && is_down_for(member, rebuild_after_ns_));
  }

  bool may_lead(const ShardView& shard, ReplicaId voter) const {
    const NodeView* const node = topology_.node(node_of(voter));
    return node != nullptr && node->is_fit() && now_ns_ - node->changed_ns >= kProbationNs &&
           has_caught_up(topology_, shard, voter);
  }

  static bool may_host(const NodeView& node) {
    return node.is_active() && !node.is_draining() && is_working(node);
  }

  Choice follow_settings() const {
    if (topology_.meta.leader == 0) return std::nullopt;
    std::set<std::size_t> asked;
    for (const auto& [id, node] : topology_.nodes) {
      if (!node.is_active()) continue;
      if (node.is_up() && !node.is_recorded) return Step{Action::kRecord, kMetaGroup, id};
      asked.insert(node.is_up() ? node.profile.replicas : 0);
    }
    if (asked.size() != 1 || asked.contains(0) || asked.contains(topology_.replicas) ||
        topology_.format_version < kPlacementFormat) {
      return std::nullopt;
    }
    return Step{Action::kSetReplicas, kMetaGroup, *asked.begin()};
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
    const auto helps = [&](ReplicaId other) {
      return other != voter && can_vote(topology_, shard, other);
    };
    if (2 * static_cast<std::size_t>(std::ranges::count_if(voters, helps)) < voters.size())
      return std::nullopt;
    if (node_of(voter) == shard.leader) return transfer_away(shard);
    return Step{Action::kRemove, shard.group, voter};
  }

  std::size_t sound_voters(const ShardView& shard) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        shard.shape.members.voters, [&](ReplicaId voter) { return !is_unsound(shard, voter); }));
  }

  ZoneCount zones_of_sound_voters(const ShardView& shard) const {
    ZoneCount zones(wanted_voters_);
    for (const ReplicaId voter : shard.shape.members.voters) {
      if (!is_unsound(shard, voter)) zones.add(zone_of(topology_, node_of(voter)));
    }
    return zones;
  }

  // The voter that is missed least.
  ReplicaId spare_voter(const ShardView& shard, const ZoneCount& zones) {
    return *std::ranges::max_element(shard.shape.members.voters, {}, [&](ReplicaId voter) {
      const NodeId node = node_of(voter);
      return std::tuple(is_unsound(shard, voter), !can_vote(topology_, shard, voter),
                        zones.excess(zone_of(topology_, node)), load_[node], node != shard.leader);
    });
  }

  // What is gained if `host` gets a voter, after which shrink() drops another.
  Gain gain_of_move(const ShardView& shard, NodeId host) {
    if (shard.shape.members.voters.size() != wanted_voters_) return kNoGain;
    ZoneCount zones = zones_of_sound_voters(shard);
    zones.add(zone_of(topology_, host));
    const NodeId spare = node_of(spare_voter(shard, zones));
    return {zones.excess(zone_of(topology_, spare)) - zones.excess(zone_of(topology_, host)),
            is_replacement(host, spare) ? kReplacementGain : load_[spare] - load_[host]};
  }

  // Of each zone, the emptiest node that could get a member of the shard.
  std::map<std::string_view, NodeId> hosts_for(const ShardView& shard) {
    std::map<std::string_view, NodeId> hosts;
    for (const auto& [id, node] : topology_.nodes) {
      if (!may_host(node) || shard.shape.members.on_node(id) != 0) continue;
      NodeId& best = hosts[node.entry.zone];
      if (best == 0 || load_[id] < load_[best]) best = id;
    }
    return hosts;
  }

  // The emptiest host among those in the least crowded zones; 0 if there is none.
  NodeId best_host(const ShardView& shard) {
    const ZoneCount zones = zones_of_sound_voters(shard);
    const auto hosts = hosts_for(shard);
    const auto best = std::ranges::min_element(hosts, {}, [&](const auto& host) {
      return std::pair(zones.excess(host.first, 1), load_[host.second]);
    });
    return best == hosts.end() ? 0 : best->second;
  }

  // A voter is dropped before its replacement is there only to rebuild it on the same node.
  Choice shrink(const ShardView& shard) {
    const std::vector<ReplicaId>& voters = shard.shape.members.voters;
    const std::size_t sound = sound_voters(shard);
    if (sound == 0) return std::nullopt;
    if (voters.size() > wanted_voters_) {
      const ReplicaId spare = spare_voter(shard, zones_of_sound_voters(shard));
      // A dead voter in excess only enlarges the quorum.
      const bool is_useless = voters.size() > topology_.replicas && is_down_for(spare, 0);
      if (sound >= wanted_voters_ || is_useless) return remove_voter(shard, spare);
    }
    for (const bool votes : {false, true}) {
      for (const ReplicaId voter : voters) {
        if (needs_rebuild(shard, voter) && can_vote(topology_, shard, voter) == votes)
          return remove_voter(shard, voter);
      }
    }
    return std::nullopt;
  }

  Choice repair(const ShardView& shard) {
    const Members& members = shard.shape.members;
    if (!members.learners.empty()) {
      const ReplicaId learner = members.learners.front();
      if (is_down_for(learner, kLearnerPatienceNs) || is_unsound(shard, learner))
        return Step{Action::kRemove, shard.group, learner};
      return has_caught_up(topology_, shard, learner)
                 ? Choice({Action::kPromote, shard.group, learner})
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
      // A node that leaves needs the table of nodes until its shards have moved.
      if (needs_rebuild(meta, learner) || (is_leaving(learner) && load_[node_of(learner)] == 0)) {
        return Step{Action::kRemove, kMetaGroup, learner};
      }
    }
    if (Choice step = promote_in_meta()) return step;
    const NodeId host = best_host(meta);
    return host != 0 ? Choice({Action::kAdd, kMetaGroup, host}) : shrink(meta);
  }

  // If a voter is missing, the node's zone has fewer voters than another, or it replaces a voter.
  bool should_vote_in_meta(NodeId node) {
    return sound_voters(topology_.meta) < wanted_voters_ ||
           gain_of_move(topology_.meta, node) >= Gain{0, kReplacementGain};
  }

  Choice promote_in_meta() {
    const ShardView& meta = topology_.meta;
    const ZoneCount zones = zones_of_sound_voters(meta);
    const auto excess = [&](ReplicaId learner) {
      return zones.excess(zone_of(topology_, node_of(learner)), 1);
    };
    ReplicaId best = 0;
    for (const ReplicaId learner : meta.shape.members.learners) {
      if (is_unsound(meta, learner) || !has_caught_up(topology_, meta, learner) ||
          !can_vote(topology_, meta, learner) || !should_vote_in_meta(node_of(learner)))
        continue;
      if (best == 0 || excess(learner) < excess(best)) best = learner;
    }
    return best != 0 ? Choice({Action::kPromote, kMetaGroup, best}) : std::nullopt;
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
    // Otherwise every part would copy and delete the keys of all others.
    if (widest.shape.has_foreign_keys) return std::nullopt;
    // A replica that misses the split needs two snapshots.
    const bool is_ready = std::ranges::all_of(
        voters, [&](ReplicaId voter) { return has_caught_up(topology_, widest, voter); });
    return is_ready && voters.size() >= wanted_voters_ ? Choice({Action::kSplit, widest.group, 0})
                                                       : std::nullopt;
  }

  // The replacement of a dead voter need not be the emptiest node.
  std::vector<NodeId> targets_of_moves(const ShardView& shard) {
    const Members& members = shard.shape.members;
    std::vector<NodeId> targets;
    targets.reserve(topology_.nodes.size());
    for (const auto& [zone, host] : hosts_for(shard)) targets.push_back(host);
    for (const ReplicaId voter : members.voters) {
      if (!is_down_for(voter, 0)) continue;
      for (const auto& [id, node] : topology_.nodes) {
        if (is_replacement(id, node_of(voter)) && may_host(node) && members.on_node(id) == 0)
          targets.push_back(id);
      }
    }
    return targets;
  }

  Choice balance_replicas() {
    Choice best;
    Gain best_gain = kNoGain;
    for (const ShardView& shard : topology_.shards) {
      for (const NodeId host : targets_of_moves(shard)) {
        const Gain gain = gain_of_move(shard, host);
        if (gain <= best_gain) continue;
        best_gain = gain;
        best = {Action::kAdd, shard.group, host};
      }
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
  const uint64_t rebuild_after_ns_;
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
                                         "forget node ",
                                         "record the address and zone of node ",
                                         "set the number of replicas to "};
  const std::string node = action == Action::kSplit ? "" : std::to_string(node_of(target));
  return folder_name_of(group) + ": " + std::string(kTexts[static_cast<std::size_t>(action)]) +
         node;
}

std::optional<Step> plan_step(const Topology& topology, uint64_t now_ns,
                              uint64_t rebuild_after_ns) {
  return Planner(topology, now_ns, rebuild_after_ns).choose();
}

bool expects_replicas(const Topology& topology, NodeId node) {
  return Planner(topology, UINT64_MAX, 0).expects_replicas(node);
}

bool should_raise_format(const Topology& topology, NodeId self, uint64_t now_ns) {
  constexpr uint64_t kFollowerDelayNs = 3'000'000'000;
  const uint64_t delay_ns = topology.meta.leader == self ? 0 : kFollowerDelayNs;
  const auto is_ready = [&](const auto& listed) {
    const NodeView& node = listed.second;
    return !node.is_listed || node.entry.state == NodeState::kRemoved ||
           (node.is_up() && now_ns - node.changed_ns >= delay_ns);
  };
  // A node learns the format version together with the table of nodes.
  const NodeView* const own = topology.node(self);
  return topology.format_version < kCommonFormat && own != nullptr && own->is_listed &&
         topology.meta.leader != 0 && topology.has_all_leaders() &&
         std::ranges::all_of(topology.nodes, is_ready);
}

bool is_settled(const Topology& topology) {
  const auto is_busy = [&](const ShardView& shard) {
    const Members& members = shard.shape.members;
    return shard.leader == 0 || !members.learners.empty() || shard.shape.has_foreign_keys ||
           members.voters.size() > topology.replicas;
  };
  const auto is_changing = [&](const auto& listed) {
    const auto& [id, node] = listed;
    if (node.entry.state != NodeState::kActive) return node.entry.state == NodeState::kLeaving;
    const auto lags = [&, node_id = id](const ShardView& shard) {
      const ReplicaId member = shard.shape.members.on_node(node_id);
      return member != 0 && std::ranges::count(shard.caught_up, member) == 0;
    };
    return !node.is_listed || !node.is_up() || !node.report.problem.empty() ||
           std::ranges::any_of(topology.shards, lags);
  };
  return topology.is_complete() && topology.meta.leader != 0 &&
         std::ranges::none_of(topology.shards, is_busy) &&
         std::ranges::none_of(topology.nodes, is_changing) && !plan_step(topology, UINT64_MAX);
}

}  // namespace ashlar::cluster
