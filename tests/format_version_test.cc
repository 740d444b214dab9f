// The format record: its version reaches the manifest of every copy [FMT-2], and a command that
// needs the version waits for it [FMT-1].
#include "base/format_version.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "ashlar/repair.h"
#include "commands/core/call.h"
#include "env/sim/sim_env.h"
#include "replication/commit_transfer.h"
#include "replication/versions.h"
#include "server/server.h"
#include "support/expect.h"
#include "support/server_client.h"
#include "support/stored_entries.h"
#include "support/temporary_folder.h"

#ifdef ASHLAR_TESTS_CLUSTER
#include "cluster/cluster_node.h"
#endif

namespace ashlar::format_version_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kBudget = Options::kMinimumMemoryBudget;

std::unique_ptr<Database> open_on(SimEnv& sim, const std::string& folder,
                                  const std::string& archive = {}) {
  return Database::open(folder, {.memory_budget = kBudget, .log_archive = archive, .env = &sim})
      .value();
}

uint64_t manifest_version(const Database& database) {
  return DatabaseInternals::engine(database).format_version();
}

bool has_record(const Database& database) {
  std::string value;
  uint64_t expiry = 0;
  return begin_stored(database)->get(kFormatKey, &value, &expiry).ok();
}

class FormatRecord : public testing::Test {
 protected:
  Status raise(uint64_t version = kNewestFormat) const {
    return put_stored(*db_, kFormatKey, encode_format_record(version));
  }
  Status repair_to(const std::string& folder) {
    db_.reset();
    RepairReport report;
    return repair("/db", folder, {.memory_budget = kBudget, .env = &sim_}, &report);
  }

  // The record is durable, and was not before.
  void check_power_cuts() {
    SimCrash crash = sim_.crash_points();
    SimRandom random(1);
    for (std::size_t at = opened_; at <= crash.operation_count(); ++at) {
      crash.advance_to(at);
      for (int image = 0; image < 4; ++image) {
        const auto after = sim_.restart(
            image == 0 ? crash.killed() : crash.image(crash.random_fates(&random)), at);
        const auto database = open_on(*after, "/db");
        ASSERT_TRUE(has_record(*database) || at < crash.operation_count());
        ASSERT_TRUE(!has_record(*database) || manifest_version(*database) == kNewestFormat) << at;
      }
    }
  }

  SimEnv sim_{1};
  std::unique_ptr<Database> db_ = open_on(sim_, "/db", "/backup/log");
  const std::size_t opened_ = sim_.operation_count();
};

TEST_F(FormatRecord, NoPowerCutLeavesItWithoutTheManifestsVersion) {
  ASSERT_OK(raise());
  check_power_cuts();
}

TEST_F(FormatRecord, NoPowerCutLeavesAReplicasCopyWithoutTheManifestsVersion) {
  const std::string record = encode_format_record(kNewestFormat);
  Commit original;
  original.set(kFormatKey, record, 0, false);
  original.seal(1);
  replication::CommitCopy copy(*db_);
  ASSERT_OK(copy.add(original.bytes()));
  ASSERT_OK(copy.write());
  ASSERT_OK(db_->sync());
  check_power_cuts();
}

TEST_F(FormatRecord, IsNotWrittenIfTheManifestCannotNameItsVersion) {
  EXPECT_CODE(raise(kNewestFormat + 1), kUnsupported);
  sim_.inject({.call = SimCall::kSync, .path_part = "MANIFEST"});
  EXPECT_CODE(raise(), kIoError);
  EXPECT_FALSE(has_record(*db_));
  ASSERT_OK(raise());
  EXPECT_EQ(manifest_version(*db_), kNewestFormat);
}

TEST_F(FormatRecord, ReachesCheckpointsRestoresAndRepairs) {
  ASSERT_OK(db_->backup("/backup"));
  ASSERT_OK(db_->set("early", "1"));
  sim_.advance(10s);
  RestoreOptions options{.to_us = sim_.wall_clock_us(), .memory_budget = kBudget, .env = &sim_};
  sim_.advance(10s);
  ASSERT_OK(raise());
  ASSERT_OK(db_->checkpoint("/copy"));
  ASSERT_OK(repair_to("/repaired"));
  ASSERT_OK(restore_backup("/backup", "/early", options));
  options.to_us = sim_.wall_clock_us();
  ASSERT_OK(restore_backup("/backup", "/late", options));
  for (const std::string& path : sim_.files_below("/db")) {
    if (path.find("MANIFEST") == std::string::npos) continue;
    ASSERT_OK(sim_.erase(path));
  }
  ASSERT_OK(repair_to("/without_manifest"));
  EXPECT_EQ(manifest_version(*open_on(sim_, "/early")), kBaselineFormat);
  for (const char* folder : {"/copy", "/repaired", "/late", "/without_manifest"}) {
    EXPECT_TRUE(has_record(*open_on(sim_, folder))) << folder;
    EXPECT_EQ(manifest_version(*open_on(sim_, folder)), kNewestFormat) << folder;
  }
}

TEST_F(FormatRecord, OfANewerReleaseIsRefusedByOpeningAndRepair) {
  VersionEdit edit;
  edit.raised_format = kNewestFormat + 1;
  EXPECT_CODE(VersionEdit::decode(edit.encode()).status(), kUnsupported);
  const std::string record = encode_format_record(kNewestFormat + 1);
  Commit commit;
  commit.set(kFormatKey, record, 0, false);
  ASSERT_OK(DatabaseInternals::engine(*db_).write(&commit, Durability::kDisk));
  EXPECT_CODE(repair_to("/repaired"), kUnsupported);
}

TEST(Versions, TheNextReleaseIsCompatibleUntilItsVersionIsRaised) {
  const auto own = replication::Versions::own(kNewestFormat);
  auto next = replication::Versions::parse(own.to_text(), kNewestFormat + 1).value();
  EXPECT_OK(check_compatible(own, next, true));
  EXPECT_OK(check_compatible(next, own, true));
  ++next.format;
  EXPECT_CODE(check_compatible(own, next, false), kInvalidArgument);
  EXPECT_CODE(check_compatible(next, own, false), kInvalidArgument);
}

Status set_key(redis::Call& call) {
  call.reply.ok();
  return call.store.put_string(call.key(1), call.args[2]);
}

// NEWSET is a SET that needs the newest format version, and NEXTSET one that needs the next.
void add_gated_commands(redis::ServerState* state) {
  for (const auto& [name, version] :
       {std::pair("newset", kNewestFormat), std::pair("nextset", kNewestFormat + 1)}) {
    state->commands->add("string", {{.name = name,
                                     .arity = 3,
                                     .flags = redis::kWrite,
                                     .handler = set_key,
                                     .format_version = version}});
  }
}

class GatedServer {
 public:
  GatedServer() : GatedServer({}, {.add_commands = add_gated_commands}) {}
  GatedServer(redis::ClusterSettings cluster, redis::Extensions extensions)
      : server_(redis::Server::start(settings_with(std::move(cluster)), {}, std::move(extensions))
                    .value()),
        client_(port()) {}

  uint16_t port() const { return server_->state().settings.port.value_or(0); }
  uint64_t version() const { return server_->state().controls.format_version(); }
  ServerClient* operator->() { return &client_; }

 private:
  redis::Settings settings_with(redis::ClusterSettings cluster) const {
    redis::Settings settings;
    settings.dir = folder_ / "db";
    settings.port = 0;
    settings.memory = kBudget;
    settings.cluster = std::move(cluster);
    return settings;
  }

  const TemporaryFolder folder_;
  const std::unique_ptr<redis::Server> server_;
  ServerClient client_;
};

TEST(FormatGate, ADatabaseWithoutReplicasIsRaisedByTheFirstCommitThatNeedsIt) {
  GatedServer server;
  EXPECT_EQ(server->pipeline({{"ASH.BEGIN"}, {"NEWSET", "k", "1"}, {"ASH.ROLLBACK"}}).text, "OK");
  EXPECT_EQ(server->call({"SET", "k", "2"}).text, "OK");
  EXPECT_EQ(server.version(), kBaselineFormat);
  EXPECT_EQ(server->call({"NEWSET", "k", "3"}).text, "OK");
  EXPECT_EQ(server.version(), kNewestFormat);
}

TEST(FormatGate, AReplicatedDatabaseIsRaisedOnlyToAVersionThatEveryReplicaHas) {
  GatedServer primary;
  GatedServer replica;
  ASSERT_EQ(replica->call({"REPLICAOF", "127.0.0.1", std::to_string(primary.port())}).text, "OK");
  ASSERT_EQ(primary->pipeline({{"SET", "k", "old"}, {"WAIT", "1", "0"}}).text, "1");
  const ServerClient::Words command{"NEXTSET", "k", "next"};
  for (const ServerReply& refusal :
       {primary->call(command), primary->pipeline({{"MULTI"}, command, {"EXEC"}}).elements.at(0),
        primary->call({"EVAL", "return redis.call('NEXTSET', 'k', 'next')", "0"}),
        primary->pipeline({{"ASH.BEGIN"}, command})}) {
    EXPECT_TRUE(refusal.text.starts_with("ERR 'nextset' needs format version")) << refusal.text;
  }
  EXPECT_EQ(primary->pipeline({{"ASH.COMMIT"}, {"GET", "k"}}).text, "old");
  EXPECT_EQ(primary.version(), kBaselineFormat);

  const ServerClient::Words supported{"NEWSET", "k", "new"};
  ASSERT_EQ(primary->pipeline({supported, {"WAIT", "1", "0"}}).text, "1");
  EXPECT_EQ(replica->call({"GET", "k"}).text, "new");
  EXPECT_EQ(replica.version(), kNewestFormat);
  EXPECT_EQ(replica->pipeline({{"REPLICAOF", "NO", "ONE"}, {"FLUSHALL"}, supported}).text, "OK");
}

TEST(FormatGate, AClusterRunsOnlyTheCommandsOfItsVersion) {
#ifndef ASHLAR_TESTS_CLUSTER
  GTEST_SKIP() << "the server was built without Go: scripts/dependencies cluster";
#else
  const auto add_commands = [](redis::ServerState* state) {
    cluster::add_cluster_commands(state->commands.get());
    add_gated_commands(state);
  };
  const uint16_t free_port = GatedServer().port();
  GatedServer node({.port = free_port,
                    .secret = "a secret for tests",
                    .founders = {{"127.0.0.1", free_port}},
                    .shards = 1},
                   {.add_commands = add_commands, .cluster = cluster::make_cluster_node()});
  const auto deadline = std::chrono::steady_clock::now() + 60s;
  while (node->call({"GET", "k"}).is_error()) ASSERT_LT(std::chrono::steady_clock::now(), deadline);
  EXPECT_EQ(node->call({"NEWSET", "k", "new"}).text, "OK");
  const std::string refusal = node->call({"NEXTSET", "k", "next"}).text;
  EXPECT_TRUE(refusal.starts_with("ERR 'nextset' needs format version")) << refusal;
  EXPECT_EQ(node->call({"GET", "k"}).text, "new");
#endif
}

}  // namespace
}  // namespace ashlar::format_version_test
