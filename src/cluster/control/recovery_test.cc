// The recovery from a lost quorum, on folders that the tests write to a simulated disk.
#include "cluster/control/recovery.h"

#include <gtest/gtest.h>

#include "api/database_internals.h"
#include "cluster/group/entry.h"
#include "cluster/model/identity.h"
#include "env/sim/sim_env.h"
#include "raft/log_store.h"

namespace ashlar::cluster {
namespace {

std::string encoded_entry(const EntryData& data) {
  raft::LogEntry entry;
  data.store_in(&entry);
  return std::string(entry.data);
}

constexpr uint64_t kLostCluster = 77;
constexpr uint64_t kAppliedBeforeLoss = 10;

Options recovery_options(Env& env) {
  Options options;
  options.env = &env;
  options.memory_budget = Options::kMinimumMemoryBudget;
  return options;
}

std::string entry_that_sets(std::string_view value, uint64_t deadline_ms = 0) {
  Commit commit;
  commit.set("key", value, deadline_ms, false);
  commit.seal(86'400'000'000);
  return encoded_entry({Proposed::kCommit, 1, commit.bytes()});
}

std::string entry_that_rewinds(uint64_t from_ms, uint64_t to_ms) {
  std::string key = "\xff\xff\x07r";
  append_varint(&key, from_ms);
  Commit commit;
  commit.del(key);
  commit.seal(to_ms * 1000);
  return encoded_entry({Proposed::kCommit, 1, commit.bytes()});
}

std::string entry_that_splits(GroupId child, uint64_t first_slot) {
  std::string body;
  append_varint(&body, child);
  append_varint(&body, first_slot);
  return encoded_entry({Proposed::kSplit, 1, body});
}

// Gives the folder "nodeN" a replica whose log ends with these unapplied entries of `term`.
void write_survivor(Env& env, NodeId node, GroupId group, SlotRange slots, uint64_t term,
                    const std::vector<std::string>& entries) {
  const std::string folder = "node" + std::to_string(node);
  ASSERT_TRUE(env.create_folder(folder).ok());
  const auto open = [&](std::string_view name) {
    return DatabaseInternals::open_follower(join_path(folder, name), recovery_options(env)).value();
  };
  const ShardState state{kAppliedBeforeLoss, 1, {slots, 1, {{1, 2, 3}, {}}, 1}};
  ASSERT_TRUE(state.store(*open(folder_name_of(group))).ok());
  const auto database = open(kRaftLogFolderName);
  raft::LogBatch batch;
  batch.put_record(group, {.replica = node, .base_index = kAppliedBeforeLoss, .base_term = 1});
  uint64_t index = kAppliedBeforeLoss;
  for (const std::string& data : entries) batch.put_entry(group, {++index, term, false, data});
  ASSERT_TRUE(raft::LogStore(DatabaseInternals::engine(*database)).write(&batch).ok());
  const Identity identity{node, kLostCluster, node, {"host", 1}, true, {}};
  ASSERT_TRUE(identity.store(env, folder).ok());
  ASSERT_TRUE(env.sync_folder(".").ok());
}

// The slots of each of node1's shards, and its value of the key.
std::string recovered_content(Env& env) {
  const Identity identity = Identity::load(env, "node1").value();
  EXPECT_TRUE(identity.was_recovered_from(kLostCluster));
  EXPECT_NE(identity.cluster, kLostCluster);
  Options options = recovery_options(env);
  options.read_only = true;
  const auto log = Database::open("node1/raft-log", options).value();
  EXPECT_TRUE(raft::LogStore(DatabaseInternals::engine(*log)).groups().value().empty());
  std::string text;
  for (const Seed& seed : identity.founding.founders.at(0).seeds) {
    const auto database = Database::open("node1/" + folder_name_of(seed.group), options).value();
    text += seed.slots.to_string() + "=" + database->get("key").value_or("") + " ";
  }
  return text;
}

TEST(QuorumRecovery, AppliesTheRestOfTheLogWithItsSplits) {
  SimEnv env(1);
  write_survivor(env, 1, 1, SlotRange::all(), 1,
                 {entry_that_sets("a"), entry_that_splits(2, 100), entry_that_sets("b")});
  const std::string report = recover_cluster({"node1"}, recovery_options(env)).value();
  EXPECT_NE(report.find("after 1970-01-02T00:00:00Z may be lost"), report.npos) << report;
  EXPECT_EQ(recovered_content(env), "0-99=b 100-16383=a ");
}

// [CLOCK-3]
TEST(QuorumRecovery, ARewindOfTheClockRevivesNoExpiredKey) {
  constexpr uint64_t kHourMs = 3'600'000;
  for (const uint64_t hours : {1U, 3U}) {
    SimEnv env(1);
    const uint64_t now_ms = env.wall_clock_us() / 1000;
    write_survivor(env, 1, 1, SlotRange::all(), 1,
                   {entry_that_sets("a", now_ms + hours * kHourMs),
                    entry_that_rewinds(now_ms + 2 * kHourMs, now_ms)});
    ASSERT_TRUE(recover_cluster({"node1"}, recovery_options(env)).ok());
    EXPECT_EQ(recovered_content(env), hours == 1 ? "0-16383= " : "0-16383=a ");
  }
}

TEST(QuorumRecovery, ALaterTermWinsOverALongerLog) {
  SimEnv env(1);
  write_survivor(env, 1, 1, SlotRange::all(), 1, {entry_that_sets("a"), entry_that_splits(2, 100)});
  write_survivor(env, 2, 1, SlotRange::all(), 2, {entry_that_sets("b")});
  const std::string report = recover_cluster({"node1", {"node2"}}, recovery_options(env)).value();
  EXPECT_NE(report.find("has every acknowledged write"), report.npos) << report;
  EXPECT_EQ(recovered_content(env), "0-16383=b ");
}

TEST(QuorumRecovery, AChildKeepsItsSlotsAgainstAnOlderParent) {
  for (const std::string& last :
       {std::string(), entry_that_splits(2, 100), entry_that_splits(3, 100)}) {
    SimEnv env(1);
    write_survivor(env, 1, 1, SlotRange::all(), 1, {entry_that_sets("a"), last});
    write_survivor(env, 2, 2, {100, 16383}, 1, {entry_that_sets("b")});
    ASSERT_TRUE(recover_cluster({"node1", {"node2"}}, recovery_options(env)).ok());
    EXPECT_EQ(recovered_content(env), "0-99=a 100-16383=b ");
    EXPECT_FALSE(env.is_name_taken("node1/shard-3"));
  }
}

TEST(QuorumRecovery, MissingAndDamagedShardsAreGivenUpOnlyOnRequest) {
  SimEnv env(1);
  write_survivor(env, 1, 1, {0, 99}, 1, {});
  write_survivor(env, 1, 2, {100, 199}, 1, {entry_that_sets("a")});
  ASSERT_TRUE(env.flip_bit("node1/shard-1/CURRENT", 3).ok());
  const Status refused = recover_cluster({"node1"}, recovery_options(env)).status();
  EXPECT_NE(refused.message().find("0-99, 200-16383"), std::string::npos) << refused.message();
  EXPECT_EQ(Identity::load(env, "node1").value().cluster, kLostCluster);
  ASSERT_TRUE(
      recover_cluster({.folder = "node1", .accepts_lost_slots = true}, recovery_options(env)).ok());
  EXPECT_EQ(recovered_content(env), "0-99= 100-199=a 200-16383= ");
}

TEST(QuorumRecovery, CanBeRepeatedAfterAPowerCutAtAnyPoint) {
  constexpr std::size_t kOperationsOfTheExchange = 30;
  SimEnv env(1);
  write_survivor(env, 1, 1, SlotRange::all(), 1, {entry_that_sets("a")});
  const std::size_t first = env.operation_count();
  ASSERT_TRUE(recover_cluster({"node1"}, recovery_options(env)).ok());
  SimCrash crash = env.crash_points();
  SimRandom random(1);
  int interrupted = 0;
  for (std::size_t at = first; at <= crash.operation_count(); ++at) {
    if (at + kOperationsOfTheExchange < crash.operation_count() && at % 8 != 0) continue;
    SCOPED_TRACE(at);
    crash.advance_to(at);
    const auto after = env.restart(crash.image(crash.random_fates(&random)), at);
    const Result<Identity> found = Identity::load(*after, "node1");
    ASSERT_TRUE(found.ok() || found.status().is(StatusCode::kBusy));
    interrupted += found.ok() ? 0 : 1;
    if (!found.ok() || found->cluster == kLostCluster) {
      ASSERT_LT(at, crash.operation_count());
      ASSERT_TRUE(recover_cluster({"node1"}, recovery_options(*after)).ok());
    }
    ASSERT_EQ(recovered_content(*after), "0-16383=a ");
  }
  EXPECT_GT(interrupted, 5);
}

}  // namespace
}  // namespace ashlar::cluster
