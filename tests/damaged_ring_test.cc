// Damage in log.ring after a real process was killed, and the cases that must not look like it.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "ashlar/repair.h"
#include "env/posix/posix_env.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::damaged_ring_test {
namespace {

constexpr int kRingCommits = 50;

std::string ring_key(int number) {
  return "key-" + std::to_string(1000 + number);
}

class DamagedRing : public testing::Test {
 protected:
  DamagedRing() {
    options_.durability = Durability::kProcess;
    options_.memory_budget = Options::kMinimumMemoryBudget;
    options_.logger = [this](LogLevel level, std::string_view message) {
      if (level == LogLevel::kWarning) warnings_.emplace_back(message);
    };
  }
  // Leaves commits that only the ring holds, as no background work runs in the simulation.
  std::unique_ptr<SimEnv> killed_with_damage_in(int commit) {
    SimEnv sim(1);
    Options options = options_;
    options.env = &sim;
    const auto database = Database::open("/db", options).value();
    for (int i = 0; i < kRingCommits; ++i) EXPECT_OK(database->set(ring_key(i), "value"));
    auto killed = sim.after_kill(2);
    const std::size_t at = killed->contents("/db/log.ring").value().find(ring_key(commit));
    EXPECT_OK(killed->flip_bit("/db/log.ring", 8 * at));
    return killed;
  }
  void expect_repair_loses_only(int commit) {
    RepairOptions options;
    options.env = options_.env;
    RepairReport report;
    ASSERT_OK(repair("/db", "/saved", options, &report));
    ASSERT_EQ(report.lost.size(), 1u) << report.to_text();
    EXPECT_EQ(report.lost.front().file, "/db/log.ring");
    const auto saved = Database::open("/saved", options_).value();
    for (int i = 0; i < kRingCommits; ++i) EXPECT_EQ(saved->get(ring_key(i)).ok(), i != commit);
  }

  Options options_;
  std::vector<std::string> warnings_;
};

TEST_F(DamagedRing, IsCorruptionAndRepairSavesTheRest) {
  for (const int commit : {0, 1, 25, kRingCommits - 2}) {
    const auto env = killed_with_damage_in(commit);
    options_.env = env.get();
    Options read_only = options_;
    read_only.read_only = true;
    EXPECT_CODE(Database::open("/db", read_only), kCorruption);
    EXPECT_CODE(Database::open("/db", options_), kCorruption);
    expect_repair_loses_only(commit);
  }
}

TEST_F(DamagedRing, IsAWarningAfterARestart) {
  const auto env = killed_with_damage_in(10)->after_power_cut(3);
  options_.env = env.get();
  expect_repair_loses_only(10);
  EXPECT_EQ(Database::open("/db", options_).value()->count().value(), 10u);
  ASSERT_EQ(warnings_.size(), 1u);
  EXPECT_NE(warnings_[0].find("39 intact commits"), std::string::npos) << warnings_[0];
}

TEST_F(DamagedRing, IsCorruptionAfterARealKillAlsoInACopy) {
  const TemporaryFolder place;
  if (real_env()->cache_identity(place.path()).boot == 0) GTEST_SKIP() << "no boot id";
  const pid_t child = fork();
  if (child == 0) {
    const auto database = Database::open(place / "db", options_).value();
    for (int i = 0; i < kRingCommits; ++i) (void)database->set(ring_key(i), "value");
    raise(SIGKILL);
  }
  ASSERT_EQ(waitpid(child, nullptr, 0), child);
  // On a slow machine the commit may have reached a segment, too.
  for (const auto& entry : std::filesystem::directory_iterator(place / "db")) {
    std::string bytes = file_bytes(entry);
    const std::size_t at = bytes.find(ring_key(0));
    if (at == std::string::npos) continue;
    bytes[at] ^= 1;
    write_file_bytes(entry, bytes);
  }
  std::filesystem::copy(place / "db", place / "copy");
  EXPECT_CODE(Database::open(place / "db", options_), kCorruption);
  EXPECT_CODE(Database::open(place / "copy", options_), kCorruption);
}

TEST_F(DamagedRing, IsNotReportedBesideALiveWriter) {
  const TemporaryFolder place;
  const auto writer = Database::open(place / "db", options_).value();
  std::atomic<bool> done{false};
  std::thread writing([&] {
    for (int i = 0; !done; ++i) EXPECT_OK(writer->set(ring_key(i % 1000), "value"));
  });
  Options read_only = options_;
  read_only.read_only = true;
  for (int i = 0; i < 20; ++i) {
    const Status opened = Database::open(place / "db", read_only).status();
    EXPECT_TRUE(opened.ok() || opened.is(StatusCode::kBusy)) << opened.to_string();
  }
  done = true;
  writing.join();
  EXPECT_EQ(warnings_, std::vector<std::string>());
}

}  // namespace
}  // namespace ashlar::damaged_ring_test
