// Runs seeds of tests/cluster_sim/: ASHLAR_SEEDS of them, from ASHLAR_SEED on.
#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>

#include "base/mutants.h"
#include "cluster_sim/process.h"
#include "cluster_sim/simulation.h"

namespace ashlar::cluster_simulation_test {

using cluster_sim::Focus;
using cluster_sim::Outcome;
using cluster_sim::simulate;

std::string_view planted_bug;

std::string replay_command(uint64_t seed) {
  return seed_text(seed) + " tools/cluster_simulation_test --gtest_filter='*Replay*'";
}

TEST(ClusterSimulation, EverySeedKeepsTheGuaranteesAndRepeats) {
  constexpr int kMaximumFailures = 10;
  const uint64_t first = environment_number("ASHLAR_SEED", 1);
  const uint64_t count = environment_number("ASHLAR_SEEDS", 100);
  const uint64_t stride = environment_number("ASHLAR_STRIDE", 1);
  std::map<std::string, uint64_t> totals;
  int failures = 0;
  for (uint64_t seed = first; seed < first + count && failures < kMaximumFailures; ++seed) {
    Outcome outcome = simulate(seed);
    for (const auto& [event, times] : outcome.counts) totals[event] += times;
    if (outcome.failure.empty() && seed % stride == 0 && simulate(seed).trace != outcome.trace)
      outcome.failure = "a second run has another trace";
    if (outcome.failure.empty()) continue;
    ++failures;
    ADD_FAILURE() << outcome.failure << "\nreplay: " << replay_command(seed);
  }
  for (const auto& [event, times] : totals) std::cout << times << "\t" << event << "\n";
  if (count < 50) return;
  for (const char* event : {"write", "read", "uncertain", "power cut", "partition", "shard split",
                            "snapshot installed", "replica removed", "node retired"}) {
    EXPECT_GT(totals[event], 0U) << "no run has had the event: " << event;
  }
}

// Node 1 proposes to remove node 2 and crashes. Node 2 may then win, and commit its own removal.
void remove_one_of_two_voters(cluster_sim::Cluster& nodes) {
  using cluster_sim::kSecond;
  nodes.world.run_for(kSecond);
  nodes.cuts.insert({2, 1});
  nodes.process(1)->host().post(1, 1, [](cluster::RaftGroup* group) {
    const uint64_t index = group->replica().state().shape.members_index;
    EXPECT_TRUE(group->change_members(cluster::MemberChange::kRemove, 2, index).ok());
  });
  nodes.world.run_for(kSecond / 4);
  nodes.kill(nodes.machines.at(1));
  nodes.cuts.clear();
  nodes.on_applied = [&nodes](cluster_sim::Process& process) {
    const auto replica = process.led_replica(1);
    if (replica != nullptr && !replica->state().shape.members.has(replica->id))
      nodes.world.fail("a removed leader serves reads that no voter confirms");
  };
  const auto is_over = [&] {
    return nodes.process(2)->host().find(1) == nullptr && !nodes.leaders(1).empty();
  };
  if (!nodes.world.run_until(20 * kSecond, is_over)) nodes.world.fail("the quorum is lost");
}

TEST(ClusterSimulation, ARemovedVoterStaysUntilAnotherKnowsOfIt) {
  const auto count_failures = [](std::string_view bug) {
    planted_bug = bug;
    int failures = 0;
    for (uint64_t seed = 1; seed <= 10; ++seed) {
      if (!cluster_sim::run_script(seed, 2, remove_one_of_two_voters).failure.empty()) ++failures;
    }
    return failures;
  };
  EXPECT_GT(count_failures("removed-on-its-own-word"), 0);
  EXPECT_GT(count_failures("removed-leader-serves"), 0);
  EXPECT_EQ(count_failures({}), 0);
}

// Returns the leader of shard 1.
cluster::NodeId fill_all_disks(cluster_sim::Cluster& nodes) {
  nodes.world.run_for(2 * cluster_sim::kSecond);
  for (auto& [id, machine] : nodes.machines)
    nodes.world.expect(cluster_sim::fill_disk(*machine.env), "filling a disk");
  nodes.world.run_for(3 * cluster_sim::kSecond);
  return nodes.leaders(1).at(0)->id();
}

// Clients get CLUSTERDOWN after 3 s without a leader.
TEST(ClusterSimulation, FullDisksDoNotDelayASuccessor) {
  for (const bool dies : {false, true}) {
    const auto script = [dies](cluster_sim::Cluster& nodes) {
      cluster_sim::Machine& leader = nodes.machines.at(fill_all_disks(nodes));
      leader.is_retired = true;
      dies ? nodes.kill(leader)
           : leader.process->host().find(1)->mark_damaged(Status::corruption("a test"));
      const auto has_successor = [&] {
        const auto leaders = nodes.leaders(1);
        return leaders.size() == 1 && leaders[0]->id() != leader.id();
      };
      EXPECT_TRUE(nodes.world.run_until(3 * cluster_sim::kSecond, has_successor)) << dies;
    };
    EXPECT_EQ(cluster_sim::run_script(1, 3, script).failure, "");
  }
}

// Prints the trace if ASHLAR_SEED is set.
TEST(ClusterSimulation, Replay) {
  const uint64_t seed = environment_number("ASHLAR_SEED", 0);
  const Outcome outcome = simulate(seed, Focus::kNone, seed != 0);
  std::cout << "trace " << outcome.trace << "\n";
  EXPECT_TRUE(outcome.failure.empty()) << outcome.failure;
}

// Among all kinds of faults, these bugs can take over a hundred seeds.
Focus focus_for(std::string_view bug) {
  if (bug == "node-uses-own-clock" || bug == "rewind-revives-keys") return Focus::kClocks;
  if (bug == "read-without-read-index") return Focus::kPartitions;
  return bug == "ack-before-sync" ? Focus::kPowerCuts : Focus::kNone;
}

class PlantedBug : public testing::TestWithParam<const char*> {};

TEST_P(PlantedBug, IsFound) {
  constexpr uint64_t kMaximumSeeds = 3000;
  const Focus focus = focus_for(GetParam());
  for (uint64_t seed = 1; seed <= kMaximumSeeds; ++seed) {
    planted_bug = GetParam();
    const std::string failure = simulate(seed, focus).failure;
    planted_bug = {};
    if (failure.empty()) continue;
    std::cout << "seed " << seed << " " << failure.substr(0, failure.find('\n')) << "\n";
    EXPECT_EQ(simulate(seed, focus).failure, "") << "the seed also fails without the bug";
    return;
  }
  FAIL() << "no seed fails";
}

INSTANTIATE_TEST_SUITE_P(ClusterSimulation, PlantedBug,
                         testing::Values("raft-log-not-synced", "read-without-read-index",
                                         "reply-before-majority", "applied-index-apart",
                                         "unknown-fate-denied", "node-uses-own-clock",
                                         "rewind-revives-keys", "ack-before-sync"),
                         [](const auto& tested) {
                           std::string name = tested.param;
                           std::ranges::replace(name, '-', '_');
                           return name;
                         });

}  // namespace ashlar::cluster_simulation_test

// This program has its own build of the group layer, whose planted bugs it switches at run time.
bool ashlar::mutant_is_on(std::string_view name) {
  return name == cluster_simulation_test::planted_bug;
}
