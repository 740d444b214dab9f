// Slots, the topology that follows from reports, and the file NODE.
#include <gtest/gtest.h>

#include "cluster/model/identity.h"
#include "cluster/model/topology.h"
#include "env/sim/sim_env.h"

namespace ashlar::cluster {
namespace {

TEST(Slots, FollowTheClusterSpecification) {
  EXPECT_EQ(slot_of("123456789"), 0x31C3);
  EXPECT_EQ(slot_of(""), 0);
  EXPECT_EQ(slot_of("{user}.a"), slot_of("user"));
  EXPECT_EQ(slot_of("a{b}{c}"), slot_of("b"));
  EXPECT_EQ(slot_of("a{{b}}"), slot_of("{b"));
  EXPECT_NE(slot_of("a{}{b}"), slot_of("b"));
}

void report_shard(Topology* topology, NodeId node, GroupId group, uint64_t serving_term,
                  const SlotRange& slots, uint64_t slots_index) {
  topology->nodes[node].is_alive = true;
  ReplicaReport& report = topology->nodes[node].report.replicas.emplace_back();
  report.group = group;
  report.term = serving_term;
  report.is_serving = serving_term != 0;
  report.shape.slots = slots;
  report.shape.slots_index = slots_index;
}

TEST(Topology, TheLiveLeaderOfTheLatestTermWins) {
  Topology topology;
  for (const NodeId node : {1U, 2U, 3U})
    report_shard(&topology, node, 1, node, SlotRange::all(), 1);
  topology.nodes[3].is_alive = false;
  derive_shards({}, &topology);
  ASSERT_TRUE(topology.is_complete());
  EXPECT_EQ(topology.of_slot(0)->leader, 2U);
}

TEST(Topology, AChildHasItsSlotsBeforeItsParentReportsTheSplit) {
  Topology topology;
  report_shard(&topology, 1, 1, 1, SlotRange::all(), 1);
  report_shard(&topology, 2, 2, 0, {8192, 16383}, 9);
  derive_shards({}, &topology);
  ASSERT_TRUE(topology.is_complete());
  EXPECT_EQ(topology.of_slot(8191)->group, 1U);
  EXPECT_EQ(topology.of_slot(8192)->group, 2U);
}

TEST(Topology, SlotsHaveNoShardUntilTheChildIsReported) {
  Topology topology;
  report_shard(&topology, 1, 1, 0, SlotRange::all(), 1);
  report_shard(&topology, 2, 1, 1, {0, 8191}, 9);
  derive_shards({}, &topology);
  EXPECT_FALSE(topology.is_complete());
  EXPECT_EQ(topology.of_slot(8192), nullptr);
}

TEST(Identity, SurvivesAPowerCutAndDetectsEveryFlippedBit) {
  SimEnv env(1);
  Identity identity{7, 9, 2, {"::1", 17000}, true, {8, {{{"a", 1}, 7, {{1, SlotRange::all()}}}}}};
  ASSERT_TRUE(identity.store(env, ".").ok());
  const auto after = env.after_power_cut(1);
  const Identity loaded = Identity::load(*after, ".").value();
  EXPECT_EQ(loaded.address, identity.address);
  EXPECT_EQ(loaded.founding.encode(), identity.founding.encode());
  const std::size_t bits = after->contents("NODE").value().size() * 8;
  for (std::size_t bit = 0; bit < bits; ++bit) {
    ASSERT_TRUE(after->flip_bit("NODE", bit).ok());
    EXPECT_TRUE(Identity::load(*after, ".").status().is(StatusCode::kCorruption)) << bit;
    ASSERT_TRUE(after->flip_bit("NODE", bit).ok());
  }
}

}  // namespace
}  // namespace ashlar::cluster
