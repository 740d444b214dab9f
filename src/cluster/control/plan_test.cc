// The planner against a model of a cluster in which every step takes effect at once.
#include "cluster/control/plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <climits>
#include <functional>
#include <random>

#include "cluster/control/readiness.h"
#include "cluster/control/redundancy.h"
#include "cluster/control/safety_checks.h"

namespace ashlar::cluster {
namespace {

using StepAction = Step::Action;

class ModelCluster {
 public:
  // Three nodes with one shard, which is then split.
  explicit ModelCluster(int shards) {
    for (int i = 0; i < 3; ++i) add_node();
    topology_.format_version = kPlacementFormat;
    topology_.least_shards = shards;
    topology_.meta.shape.members.voters = topology_.meta.caught_up = {1, 2, 3};
    topology_.meta.leader = 1;
    ShardView& first = topology_.shards.emplace_back(topology_.meta);
    first.group = 1;
    first.shape.slots = SlotRange::all();
    settle();
  }

  const Topology& topology() const { return topology_; }
  NodeView& node(NodeId id) { return topology_.nodes.at(id); }

  // The nodes get the zones "a", "b" and so on, one letter each; missing nodes are added.
  void set_zones(std::string_view letters) {
    while (topology_.nodes.size() < letters.size()) add_node();
    for (auto& [id, each] : topology_.nodes) each.entry.zone = letters.substr(id - 1, 1);
  }

  void ask_for_replicas(std::size_t count) {
    for (auto& [id, each] : topology_.nodes) each.profile.replicas = count;
  }

  int fewest_tolerated_failures() const {
    int fewest = INT_MAX;
    for (const ShardView* shard : topology_.groups())
      fewest = std::min(fewest, tolerated_failures(topology_, *shard));
    return fewest;
  }

  // As the node sees it after applying all entries.
  bool is_ready(NodeId id, const Readiness& readiness) const {
    Topology seen = topology_;
    for (const ShardView* shard : topology_.groups()) {
      ReplicaReport& report = seen.nodes[id].report.replicas.emplace_back();
      report.group = shard->group;
      report.shape = shard->shape;
    }
    for (ShardView& shard : seen.shards) {
      if (tolerated_failures(seen, shard) < 0) shard.leader = 0;
    }
    return readiness.check(seen, id, UINT64_MAX).ok();
  }

  void add_node() {
    NodeView& added = topology_.nodes[static_cast<NodeId>(topology_.nodes.size() + 1)];
    added.is_listed = added.is_alive = true;
    added.report.boot = 1;
  }

  void kill(NodeId id) {
    node(id).is_alive = false;
    const auto elect = [&](ShardView& shard) {
      for (const ReplicaId voter : shard.shape.members.voters) {
        if (!node(shard.leader).is_alive) shard.leader = node_of(voter);
      }
    };
    elect(topology_.meta);
    std::ranges::for_each(topology_.shards, elect);
  }

  // Takes steps until there is none. Returns how many replicas of shards were copied.
  int settle(uint64_t rebuild_after_ns = 0, const std::function<void()>& before_step = [] {}) {
    int copies = 0;
    for (int steps = 0; steps < 10'000; ++steps) {
      const std::optional<Step> step = plan_step(topology_, UINT64_MAX, rebuild_after_ns);
      if (!step) return copies;
      before_step();
      copies += step->action == StepAction::kAdd && step->group != kMetaGroup ? 1 : 0;
      take(*step);
    }
    ADD_FAILURE() << "the planner does not come to an end";
    return copies;
  }

  int replicas_on(NodeId id) const {
    return static_cast<int>(std::ranges::count_if(topology_.shards, [&](const ShardView& shard) {
      return shard.shape.members.on_node(id) != 0;
    }));
  }
  int leaders_on(NodeId id) const {
    return static_cast<int>(std::ranges::count(topology_.shards, id, &ShardView::leader));
  }

  // Between the fullest and the emptiest active node.
  int spread(int (ModelCluster::*count)(NodeId) const) const {
    std::vector<int> counts;
    for (const auto& [id, each] : topology_.nodes) {
      if (each.entry.state == NodeState::kActive) counts.push_back((this->*count)(id));
    }
    return std::ranges::max(counts) - std::ranges::min(counts);
  }

 private:
  void take(const Step& step) {
    SCOPED_TRACE(step.to_string());
    ShardView& shard = step.group == kMetaGroup
                           ? topology_.meta
                           : *std::ranges::find(topology_.shards, step.group, &ShardView::group);
    Members& members = shard.shape.members;
    const NodeId target = node_of(step.target);
    switch (step.action) {
      case StepAction::kAdd:
        EXPECT_EQ(members.on_node(target), 0U);
        members.learners.push_back(raft::make_replica_id(target, ++births_));
        break;
      case StepAction::kPromote:
        EXPECT_EQ(std::erase(members.learners, step.target), 1U);
        members.voters.push_back(step.target);
        break;
      case StepAction::kRemove:
        EXPECT_NE(target, shard.leader);
        EXPECT_EQ(
            std::erase(members.learners, step.target) + std::erase(members.voters, step.target),
            1U);
        EXPECT_GE(members.voters.size(), topology_.replicas);
        break;
      case StepAction::kTransfer:
        EXPECT_TRUE(members.has_voter(step.target) && node(target).is_fit());
        shard.leader = target;
        break;
      case StepAction::kRetire:
        EXPECT_EQ(replicas_on(target), 0);
        node(target).entry.state = NodeState::kRemoved;
        break;
      case StepAction::kRecord:
        node(target).is_recorded = true;
        break;
      case StepAction::kSetReplicas:
        topology_.replicas = step.target;
        break;
      case StepAction::kSplit:
        return split(shard);
    }
    shard.caught_up = members.all();
  }

  void split(ShardView& parent) {
    ShardView child = parent;
    child.group = static_cast<GroupId>(topology_.shards.size() + 1);
    child.shape.slots.first += parent.shape.slots.size() / 2;
    parent.shape.slots.last = child.shape.slots.first - 1;
    topology_.shards.push_back(child);
  }

  Topology topology_;
  uint64_t births_ = 0;
};

TEST(Plan, SplitsUpToTheLeastNumberAndSpreadsLeaders) {
  const ModelCluster cluster(8);
  ASSERT_EQ(cluster.topology().shards.size(), 8U);
  for (const ShardView& shard : cluster.topology().shards)
    EXPECT_EQ(shard.shape.slots.size(), 2048);
  EXPECT_EQ(cluster.spread(&ModelCluster::leaders_on), 1);
  EXPECT_TRUE(is_settled(cluster.topology()));
}

TEST(Plan, ANewNodeGetsItsShareAndNothingElseMoves) {
  for (const int shards : {1, 5, 8, 64}) {
    ModelCluster cluster(shards);
    for (NodeId id = 4; id <= 12; ++id) {
      SCOPED_TRACE(std::to_string(shards) + " shards, node " + std::to_string(id));
      cluster.add_node();
      const int copies = cluster.settle();
      EXPECT_EQ(copies, cluster.replicas_on(id));
      EXPECT_EQ(copies, 3 * shards / static_cast<int>(id));
      EXPECT_LE(cluster.spread(&ModelCluster::replicas_on), 1);
      EXPECT_LE(cluster.spread(&ModelCluster::leaders_on), 1);
      EXPECT_TRUE(is_settled(cluster.topology()));
    }
  }
}

TEST(Plan, ADeadNodeKeepsItsReplicasUntilItIsRemoved) {
  ModelCluster cluster(8);
  cluster.add_node();
  cluster.settle();
  cluster.kill(1);
  EXPECT_EQ(cluster.settle(), 0);
  EXPECT_FALSE(is_settled(cluster.topology()));
  cluster.node(1).entry.state = NodeState::kLeaving;
  EXPECT_EQ(cluster.settle(), 6);
  EXPECT_EQ(cluster.node(1).entry.state, NodeState::kRemoved);
  EXPECT_TRUE(is_settled(cluster.topology()));
}

TEST(Plan, ADrainingOrUnwellNodeLeadsNothing) {
  ModelCluster cluster(8);
  cluster.node(1).entry.drained_boot = 1;
  cluster.node(2).report.problem = "the disk is full";
  EXPECT_EQ(cluster.settle(), 0);
  EXPECT_EQ(cluster.leaders_on(3), 8);
  cluster.node(1).report.boot = 2;
  cluster.node(2).report.problem.clear();
  cluster.settle();
  EXPECT_EQ(cluster.spread(&ModelCluster::leaders_on), 1);
}

TEST(Plan, AVoterIsRemovedOnlyIfTheRestCanFormAMajority) {
  ModelCluster cluster(1);
  const auto damage = [&](NodeId id, uint64_t term) {
    cluster.node(id).report.problem = "a file is damaged";
    ReplicaReport& report = cluster.node(id).report.replicas.emplace_back();
    report.group = 1;
    report.replica = id;
    report.term = term;
    report.is_damaged = true;
  };
  damage(2, 5);
  cluster.node(3).report.problem = "the Raft log cannot be written";
  EXPECT_EQ(plan_step(cluster.topology(), UINT64_MAX), std::nullopt);
  damage(3, 0);
  EXPECT_EQ(plan_step(cluster.topology(), UINT64_MAX), Step({StepAction::kRemove, 1, 3}));
}

TEST(Plan, RandomJoinsAndRemovalsEndBalanced) {
  std::mt19937 random(1);
  ModelCluster cluster(24);
  std::vector<NodeId> active{1, 2, 3};
  for (int round = 0; round < 40; ++round) {
    for (auto changes = 1 + random() % 2; changes > 0; --changes) {
      if (active.size() == 3 || random() % 2 == 0) {
        cluster.add_node();
        active.push_back(static_cast<NodeId>(cluster.topology().nodes.size()));
      } else {
        std::ranges::shuffle(active, random);
        cluster.node(active.back()).entry.state = NodeState::kLeaving;
        active.pop_back();
      }
    }
    cluster.settle();
    ASSERT_TRUE(is_settled(cluster.topology())) << round;
    ASSERT_LE(cluster.spread(&ModelCluster::replicas_on), 1) << round;
  }
}

TEST(Plan, ANodeThatDeclinesToLeadStillCountsAsAVoter) {
  ModelCluster cluster(8);
  cluster.node(1).report.decline_leadership("its clock is wrong");
  EXPECT_EQ(cluster.settle(1), 0);
  EXPECT_EQ(cluster.leaders_on(1), 0);
  EXPECT_EQ(cluster.fewest_tolerated_failures(), 1);
  EXPECT_TRUE(cluster.is_ready(1, {}));
  cluster.node(1).report.problem = "the disk hangs";
  EXPECT_EQ(cluster.fewest_tolerated_failures(), 0);
  EXPECT_FALSE(cluster.is_ready(1, {}));
}

TEST(Plan, ADeadNodesReplicasAreRebuiltAfterTheSetTimeIfThereIsRoom) {
  ModelCluster cluster(8);
  cluster.kill(1);
  EXPECT_EQ(cluster.settle(1), 0);
  EXPECT_EQ(cluster.replicas_on(1), 8);
  cluster.node(1).changed_ns = UINT64_MAX - 100;
  cluster.add_node();
  cluster.settle(101);
  EXPECT_GT(cluster.replicas_on(1), 0);
  cluster.settle(100);
  EXPECT_EQ(cluster.replicas_on(1), 0);
  EXPECT_EQ(cluster.fewest_tolerated_failures(), 1);
  cluster.node(1).is_alive = true;
  EXPECT_EQ(cluster.settle(100), 6);
}

TEST(Plan, TheNumberOfReplicasChangesOnceAllNodesAskForIt) {
  ModelCluster cluster(4);
  cluster.set_zones("abcdef");
  cluster.node(1).profile.replicas = 5;
  cluster.settle();
  EXPECT_EQ(cluster.fewest_tolerated_failures(), 1);
  for (const int count : {5, 3}) {
    cluster.ask_for_replicas(static_cast<std::size_t>(count));
    cluster.settle();
    EXPECT_EQ(cluster.fewest_tolerated_failures(), count / 2);
    EXPECT_TRUE(is_settled(cluster.topology()));
  }
}

TEST(Plan, NoZoneHoldsAQuorumAlsoAfterAZoneWasLostAndHasReturned) {
  std::mt19937 random(1);
  for (int round = 0; round < 24; ++round) {
    std::string zones = "aabbc";
    for (auto more = random() % 5; more > 0; --more) zones += "aaabcd"[random() % 6];
    std::ranges::shuffle(zones, random);
    SCOPED_TRACE(zones);
    ModelCluster cluster(1 + round % 7);
    cluster.set_zones(zones);
    cluster.ask_for_replicas(round % 2 == 0 ? 3 : 5);
    for (const char lost : {'a', 'b', 'c'}) {
      cluster.settle();
      ASSERT_TRUE(is_settled(cluster.topology()));
      for (NodeId id = 1; id <= zones.size(); ++id) {
        if (zones[id - 1] == lost) cluster.kill(id);
      }
      cluster.settle(1, [&] { EXPECT_GE(cluster.fewest_tolerated_failures(), 0); });
      ASSERT_GE(cluster.fewest_tolerated_failures(), 0);
      for (NodeId id = 1; id <= zones.size(); ++id) cluster.node(id).is_alive = true;
    }
  }
}

TEST(NodeReadiness, AWipedNodeIsReadyOnlyOnceAnotherMayFail) {
  ModelCluster cluster(8);
  const Readiness healthy;
  const Readiness wiped;
  ASSERT_TRUE(cluster.is_ready(2, healthy));
  cluster.kill(1);
  cluster.node(1).entry.state = NodeState::kLeaving;
  cluster.add_node();
  cluster.settle(0, [&] {
    EXPECT_TRUE(!cluster.is_ready(4, wiped) || cluster.fewest_tolerated_failures() == 1);
    EXPECT_TRUE(cluster.is_ready(2, healthy));
  });
  EXPECT_TRUE(cluster.is_ready(4, wiped));
}

TEST(NodeReadiness, ANodeThatJoinsTakesADeadNodesVotesBeforeItIsReady) {
  for (const std::string zones : {"abc", "abcde", "aabbcc"}) {
    for (const int shards : {1, 8}) {
      SCOPED_TRACE(zones + std::to_string(shards));
      ModelCluster cluster(shards);
      cluster.set_zones(zones);
      cluster.settle();
      cluster.kill(3);
      cluster.set_zones(zones + zones[2]);
      const auto added = static_cast<NodeId>(zones.size() + 1);
      cluster.node(added).joined_ns = 1;
      cluster.settle(0, [&] {
        EXPECT_TRUE(!cluster.is_ready(added, {}) || cluster.fewest_tolerated_failures() == 1);
      });
      EXPECT_TRUE(cluster.is_ready(added, {}));
      EXPECT_EQ(cluster.fewest_tolerated_failures(), 1);
      cluster.kill(1);
      cluster.node(1).changed_ns = UINT64_MAX;
      EXPECT_EQ(cluster.settle(), 0);
    }
  }
}

TEST(NodeReadiness, ANewNodeWaitsForItsShareButNotForAShardThatIsDown) {
  ModelCluster cluster(10);
  cluster.set_zones("abcde");
  cluster.settle(0, [&] { EXPECT_TRUE(!cluster.is_ready(5, {}) || cluster.replicas_on(5) == 6); });
  cluster.kill(3);
  cluster.kill(4);
  ASSERT_LT(cluster.fewest_tolerated_failures(), 0);
  for (const NodeId id : {1U, 2U, 5U}) EXPECT_TRUE(cluster.is_ready(id, {}));
}

TEST(SafetyChecks, ADrainNeedsAQuorumOfOtherVoters) {
  const std::function<void(NodeView&)> faults[] = {
      [](NodeView& node) { node.is_alive = false; },
      [](NodeView& node) { node.is_unreachable = true; },
      [](NodeView& node) { node.entry.drained_boot = node.report.boot; },
      [](NodeView& node) { node.report.problem = "the disk hangs"; }};
  for (const auto& fault : faults) {
    ModelCluster cluster(1);
    fault(cluster.node(2));
    EXPECT_FALSE(check_drain(cluster.topology(), 1).ok());
    EXPECT_TRUE(check_drain(cluster.topology(), 2).ok());
  }
}

TEST(SafetyChecks, ARemovalKeepsTheLastRedundancy) {
  ModelCluster cluster(4);
  EXPECT_FALSE(check_removal(cluster.topology(), 1).ok());
  cluster.set_zones("aabc");
  cluster.settle();
  EXPECT_TRUE(check_removal(cluster.topology(), 1).ok());
  EXPECT_FALSE(check_removal(cluster.topology(), 3).ok());
  cluster.kill(3);
  EXPECT_FALSE(check_removal(cluster.topology(), 1).ok());
  EXPECT_TRUE(check_removal(cluster.topology(), 3).ok());
}

TEST(FormatRaise, WaitsForEveryNodeThatIsNotRemovedAndBeginsOnTheLeaderOfMeta) {
  constexpr uint64_t kMinuteNs = 60'000'000'000;
  Topology topology = ModelCluster(2).topology();
  const NodeId leader = topology.meta.leader;
  const NodeId other = leader % 3 + 1;
  EXPECT_FALSE(should_raise_format(topology, leader, kMinuteNs));
  topology.format_version = kBaselineFormat;
  EXPECT_TRUE(should_raise_format(topology, leader, 0));
  EXPECT_FALSE(should_raise_format(topology, other, 0));
  EXPECT_TRUE(should_raise_format(topology, other, kMinuteNs));
  topology.nodes[4].is_listed = true;
  EXPECT_FALSE(should_raise_format(topology, leader, kMinuteNs));
  topology.nodes[4].entry.state = NodeState::kRemoved;
  EXPECT_TRUE(should_raise_format(topology, leader, kMinuteNs));
  topology.shards[0].leader = 0;
  EXPECT_FALSE(should_raise_format(topology, leader, kMinuteNs));
}

}  // namespace
}  // namespace ashlar::cluster
