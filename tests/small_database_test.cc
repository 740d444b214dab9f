// A small database: its files, its WAL after a rest or a closing, and many of them in one process.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <filesystem>
#include <functional>
#include <latch>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "env/shared_threads.h"
#include "env/sim/sim_env.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::small_database_test {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kKiB = 1 << 10;
constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kBytesPerDeletion = 4 * kKiB;  // of the reserve, for each key
constexpr uint64_t kRestingBytes = 100 * kKiB + 100 * kBytesPerDeletion;
constexpr uint64_t kRoomyDiskBytes = uint64_t{100} << 30;

std::string key_of(int number) {
  return "user:" + std::to_string(number);
}

std::string value_of(int number, int version) {
  return std::to_string(version) + ":" + std::to_string(number) + std::string(100, 'v');
}

Status write_all(Database& database, int count, int version) {
  Batch batch;
  for (int i = 0; i < count; ++i) batch.set(key_of(i), value_of(i, version));
  return database.write(batch);
}

void expect_all(const Database& database, int count, int version) {
  for (int i = 0; i < count; ++i)
    ASSERT_EQ(database.get(key_of(i)).value_or(""), value_of(i, version));
}

class SmallDatabase : public testing::Test {
 protected:
  SmallDatabase() {
    sim_.record_history(false);
    sim_.set_capacity(kRoomyDiskBytes);
  }

  std::unique_ptr<Database> open(SimEnv& env) {
    options_.env = &env;
    return Database::open("/db", options_).value();
  }
  std::unique_ptr<Database> open() { return open(sim_); }
  std::unique_ptr<Database> open_resting() {
    auto database = open();
    for (int i = 0; i < 100; ++i) EXPECT_OK(database->set(key_of(i), value_of(i, 0)));
    let_pass(3s);
    return database;
  }
  void let_pass(std::chrono::milliseconds time) {
    for (; time > 0ms; time -= 100ms) {
      sim_.advance(100ms);
      sim_.run_background();
    }
  }
  std::map<std::string, std::string> files() {
    std::map<std::string, std::string> all;
    for (const std::string& path : sim_.files_below("/db")) all[path] = sim_.contents(path).value();
    return all;
  }
  uint64_t bytes_without_ballast() {
    const uint64_t ballast = sim_.contents("/db/log.ballast").value().size();
    EXPECT_LE(ballast, std::max(192 * kKiB, sim_.used_bytes() / 3));
    return sim_.used_bytes() - ballast;
  }
  // The reserve has no header.
  std::string newest_segment() {
    std::string newest;
    for (const auto& [path, bytes] : files()) {
      if (path.ends_with(".log") && bytes.find_first_not_of('\0') < 64) newest = path;
    }
    return newest;
  }

  SimEnv sim_{1};
  Options options_{.memory_budget = 256 * kMiB};
};

TEST_F(SmallDatabase, FlushAtRestLeavesOneMemtable) {
  auto database = open();
  const uint64_t first_bytes = database->statistics().memory_used;
  for (int round = 1; round <= 2; ++round) {
    const uint64_t flushes = database->statistics().flushes;
    for (int version = 0; version < 300; ++version) ASSERT_OK(write_all(*database, 100, round));
    let_pass(5s);
    ASSERT_GT(database->statistics().flushes, flushes);
    EXPECT_LT(database->statistics().memory_used, first_bytes + kMiB);
    expect_all(*database, 100, round);
  }
}

TEST_F(SmallDatabase, RestsInSmallFilesAndGrowsAgain) {
  for (const uint64_t budget : {256 * kMiB, uint64_t{Options::kMinimumMemoryBudget}}) {
    options_.memory_budget = budget;
    auto database = open_resting();
    EXPECT_LE(bytes_without_ballast(), kRestingBytes);
    ASSERT_OK(write_all(*database, 10'000, 1));
    let_pass(3s);
    EXPECT_GT(sim_.used_bytes(), kMiB);
    EXPECT_LT(bytes_without_ballast(), 6 * kMiB);
    expect_all(*database, 10'000, 1);
    database.reset();
    ASSERT_OK(sim_.remove_tree("/db"));
  }
}

TEST_F(SmallDatabase, OccasionalWritesKeepItSmallAndSeldomFlush) {
  const auto database = open_resting();
  const uint64_t flushes = database->statistics().flushes;
  for (int version = 1; version <= 100; ++version) {
    ASSERT_OK(database->set(key_of(0), value_of(0, version)));
    let_pass(3s);
    ASSERT_LE(bytes_without_ballast(), kRestingBytes + 128 * kKiB);
  }
  EXPECT_LE(database->statistics().flushes - flushes, 8U);
  expect_all(*database, 1, 100);
}

TEST_F(SmallDatabase, ShedsRewrittenEntriesWhenItRestsOrCloses) {
  for (const bool closes : {false, true, true, true}) {
    auto database = open();
    for (int version = 1; version <= 30; ++version) ASSERT_OK(write_all(*database, 1000, version));
    ASSERT_GT(sim_.used_bytes(), 3 * kMiB);
    if (closes) {
      ASSERT_OK(Database::close(std::move(database)));
    } else {
      let_pass(3s);
    }
    EXPECT_LE(sim_.used_bytes(), closes ? 200 * kKiB : 3 * kMiB + 512 * kKiB);
    database.reset();
    database = open();
    EXPECT_EQ(database->statistics().memtable_entries, 0U);
    expect_all(*database, 1000, 30);
  }
}

TEST_F(SmallDatabase, ClosingDoesNotFlushLiveEntries) {
  ASSERT_OK(write_all(*open(), 10'000, 1));
  EXPECT_EQ(open()->statistics().memtable_entries, 10'000U);
}

TEST_F(SmallDatabase, ShedsExpiredEntriesThatNobodyReads) {
  options_.durability = Durability::kProcess;
  const auto database = open();
  ASSERT_OK(database->set("lasting", "value"));
  for (int i = 0; i < 20'000; ++i)
    ASSERT_OK(database->set(key_of(i), value_of(i, 0), {.ttl = 20s}));
  let_pass(10s);
  expect_all(*database, 20'000, 0);
  let_pass(20s);
  EXPECT_LE(bytes_without_ballast(), 448 * kKiB);  // of which the least reserve has 320
  EXPECT_EQ(database->get("lasting").value(), "value");
}

TEST_F(SmallDatabase, AFeedResumesAfterRestsAndClosings) {
  auto database = open_resting();
  const std::string token = database->changes().value().token();
  for (int version = 1; version <= 30; ++version) {
    ASSERT_OK(write_all(*database, 1000, version));
    if (version % 10 == 5) let_pass(3s);
    if (version % 10 != 0) continue;
    database.reset();
    database = open();
  }
  ChangeFeed feed = database->changes({.after = token}).value();
  std::size_t commits = 0;
  while (feed.next(0ms).value().has_value()) ++commits;
  EXPECT_EQ(commits, 30U);
}

TEST_F(SmallDatabase, AVisitThatOnlyReadsChangesNoFile) {
  open_resting().reset();
  const auto before = files();
  const uint64_t syncs = sim_.calls(SimCall::kSync);
  expect_all(*open(), 100, 0);
  EXPECT_EQ(sim_.calls(SimCall::kSync), syncs);
  EXPECT_EQ(files(), before);
}

TEST_F(SmallDatabase, AnyCallMayBeTheFirstAfterOpeningAndFindTheDiskFull) {
  const std::vector<std::function<Status(Database&)>> calls{
      [](Database& db) { return db.sync(); },
      [](Database& db) { return db.flush(); },
      [](Database& db) { return db.compact(); },
      [](Database& db) { return db.wait_for_background(); },
      [](Database& db) { return db.verify().status(); },
      [](Database& db) { return db.checkpoint("/copy"); },
      [](Database& db) { return db.backup("/backup").status(); },
      [](Database& db) { return db.changes().status(); },
      [](Database& db) {
        return db.create_index("by_name", {.prefix = "user:", .fields = {"name"}});
      },
      [](Database& db) { return db.del_range("a", "b"); },
      [](Database& db) { return db.increment("count").status(); },
      [](Database& db) { return db.set("huge", std::string(2 * kMiB, 'h')); },
  };
  for (const auto& call : calls) {
    ASSERT_OK(sim_.remove_tree("/db"));
    ASSERT_OK(write_all(*open(), 100, 0));
    sim_.inject(
        {.call = SimCall::kAllocate, .code = StatusCode::kNoSpace});  // no ring, as by a quota
    auto database = open();
    ASSERT_FALSE(sim_.is_name_taken("/db/log.ring"));
    sim_.set_capacity(0);
    EXPECT_CODE(call(*database), kNoSpace);
    let_pass(3s);
    expect_all(*database, 100, 0);
    sim_.set_capacity(kRoomyDiskBytes);
    ASSERT_OK(call(*database));
    ASSERT_OK(Database::close(std::move(database)));
    expect_all(*open(), 100, 0);
  }
}

// The first write after an opening starts the WAL, and the first after a rest reopens it.
TEST_F(SmallDatabase, AFaultInTheFirstWriteLosesNothing) {
  const std::vector<SimFault> faults{{.call = SimCall::kOpen, .code = StatusCode::kBusy},
                                     {.call = SimCall::kAllocate, .code = StatusCode::kNoSpace},
                                     {.call = SimCall::kWrite},
                                     {.call = SimCall::kRead},
                                     {.call = SimCall::kSync}};
  open_resting().reset();
  int version = 0;
  int refusals = 0;
  for (const bool rests : {false, true}) {
    for (SimFault fault : faults) {
      for (bool has_struck = true; has_struck; ++fault.skip) {
        auto database = open();
        if (rests) let_pass(3s);
        sim_.inject(fault);
        Status written = write_all(*database, 1, ++version);
        has_struck = !sim_.fault_waits();
        sim_.clear_faults();
        refusals += written.ok() ? 0 : 1;
        if (written.is(StatusCode::kBusy) || written.is(StatusCode::kNoSpace)) {
          ASSERT_OK(written = write_all(*database, 1, version));
        }
        database.reset();
        database = open();
        if (written.ok()) expect_all(*database, 1, version);
        ASSERT_EQ(database->get(key_of(99)).value(), value_of(99, 0));
        ASSERT_OK(database->flush());
      }
    }
  }
  EXPECT_GT(refusals, 20);
}

TEST_F(SmallDatabase, ALackOfDescriptorsInADeferredStartPasses) {
  sim_.record_history(true);
  SimFault fault{.call = SimCall::kOpen, .lasting = true, .code = StatusCode::kBusy};
  for (bool has_struck = true; has_struck; ++fault.skip) {
    for (const bool flushes : {false, true}) {
      SCOPED_TRACE(fault.skip);
      ASSERT_OK(sim_.remove_tree("/db"));
      auto database = open_resting();
      ASSERT_OK(flushes ? database->flush() : Status());
      database.reset();
      database = open();
      const uint64_t opens = sim_.calls(SimCall::kOpen);
      sim_.inject(fault);
      let_pass(1500ms);
      has_struck = sim_.calls(SimCall::kOpen) > opens + fault.skip;
      sim_.clear_faults();
      ASSERT_OK(database->set("key", "value"));
      const auto after = sim_.after_power_cut(fault.skip);
      ASSERT_OK(Database::close(std::move(database)));
      for (SimEnv* env : {&sim_, after.get()}) {
        const auto reopened = open(*env);
        expect_all(*reopened, 100, 0);
        EXPECT_EQ(reopened->get("key").value_or(""), "value");
      }
    }
  }
  EXPECT_GT(fault.skip, 7U);
}

TEST_F(SmallDatabase, AStartWithoutAWriteClosesItsSegment) {
  open_resting().reset();
  const auto database = open();
  let_pass(1500ms);
  ASSERT_TRUE(sim_.is_name_taken("/db/log.ring"));
  sim_.inject({.call = SimCall::kOpen, .code = StatusCode::kBusy, .path_part = newest_segment()});
  EXPECT_CODE(database->set("key", "value"), kBusy);
  EXPECT_OK(database->set("key", "value"));
}

TEST_F(SmallDatabase, ASegmentThatIsLostDuringARestFailsTheNextWrite) {
  for (const bool is_replaced : {false, true}) {
    ASSERT_OK(sim_.remove_tree("/db"));
    const auto database = open_resting();
    const std::string segment = newest_segment();
    ASSERT_OK(sim_.copy(segment, "/older"));
    ASSERT_OK(database->set("key", "value"));
    let_pass(3s);
    ASSERT_OK(is_replaced ? sim_.copy("/older", segment) : sim_.erase(segment));
    EXPECT_CODE(database->set("key", "other"), kIoError);
    EXPECT_CODE(database->set("key", "other"), kReadOnly);
    EXPECT_EQ(database->get("key").value(), "value");
  }
}

TEST_F(SmallDatabase, TakesItsFullReserveAsTheDiskFills) {
  const auto database = open_resting();
  sim_.set_capacity(1024 * kMiB);
  let_pass(31s);
  sim_.set_capacity(sim_.used_bytes());
  for (int i = 0; i < 100; ++i) ASSERT_OK(database->del(key_of(i)));
}

TEST_F(SmallDatabase, TakesItsFullReserveBeforeAFastWriterFillsTheDisk) {
  constexpr uint64_t kBytesPerStep = 150 * kMiB;
  for (const uint64_t gibibytes : {3, 10, 100}) {
    sim_.set_capacity(gibibytes << 30);
    ASSERT_OK(sim_.remove_tree("/db"));
    const auto database = open_resting();
    ASSERT_LE(bytes_without_ballast(), kRestingBytes);
    for (uint64_t room = gibibytes << 30; room > kBytesPerStep; room -= kBytesPerStep) {
      sim_.set_capacity(room);
      let_pass(100ms);
    }
    sim_.set_capacity(0);
    for (int i = 0; i < 500; ++i) ASSERT_OK(database->del(key_of(i)));
  }
}

TEST_F(SmallDatabase, DeletesEveryKeySinglyOnADiskThatFilledAtOnce) {
  for (const int keys : {100, 250, 700}) {
    for (const bool reopens : {false, true}) {
      for (const auto wait : {0ms, 200ms, 1200ms, 5000ms}) {
        if (keys > 255 && wait < 5s) continue;  // the limit of a new WAL of any size
        SCOPED_TRACE(testing::Message() << keys << " " << reopens << " " << wait.count());
        sim_.set_capacity(kRoomyDiskBytes);
        ASSERT_OK(sim_.remove_tree("/db"));
        auto database = open();
        for (const int version : {0, 1}) ASSERT_OK(write_all(*database, keys, version));
        if (reopens) {
          database.reset();
          database = open();
        }
        let_pass(wait);
        sim_.set_capacity(0);  // what is freed does not come back
        for (int i = 0; i < keys; ++i) ASSERT_OK(database->del(key_of(i)));
        sim_.set_capacity(kRoomyDiskBytes);
        let_pass(3s);
        ASSERT_OK(database->set("key", "value"));
      }
    }
  }
}

TEST_F(SmallDatabase, DeletesEveryKeySinglyAfterARestartOnAFullDisk) {
  for (const int keys : {1, 20, 50, 75, 100, 160, 320}) {
    for (const bool is_killed : {false, true}) {
      SCOPED_TRACE(testing::Message() << keys << " " << is_killed);
      ASSERT_OK(sim_.remove_tree("/db"));
      auto database = open();
      ASSERT_OK(write_all(*database, keys, 0));
      let_pass(3s);
      const uint64_t used = sim_.used_bytes();
      if (!is_killed) database.reset();
      const auto after = sim_.after_kill(1);
      after->set_capacity(used);
      const auto restarted =
          Database::open("/db", {.memory_budget = 256 * kMiB, .env = after.get()});
      ASSERT_OK(restarted);
      for (int i = 0; i < keys; ++i) ASSERT_OK((*restarted)->del(key_of(i)));
    }
  }
}

TEST_F(SmallDatabase, SurvivesACrashWhileItStartsItsWalInTheReserve) {
  ASSERT_OK(write_all(*open(), 20, 0));
  sim_.record_history(true);
  auto database = open();
  sim_.set_capacity(0);
  EXPECT_CODE(database->set("key", "value"), kNoSpace);
  std::vector<std::size_t> deleted_at;
  for (int i = 0; i < 3; ++i) {
    ASSERT_OK(database->del(key_of(i)));
    deleted_at.push_back(sim_.operation_count());
  }
  database.reset();
  sim_.set_capacity(kRoomyDiskBytes);
  SimRandom random(1);
  SimCrash crash = sim_.crash_points();
  for (std::size_t step = 0; step <= crash.operation_count() && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    crash.advance_to(step);
    for (int image = 0; image < 8; ++image) {
      const auto after = sim_.restart(
          image == 0 ? crash.killed() : crash.image(crash.random_fates(&random)), step);
      const auto restarted = open(*after);
      for (int i = 0; i < 3 && deleted_at[static_cast<std::size_t>(i)] <= step; ++i)
        EXPECT_CODE(restarted->get(key_of(i)).status(), kNotFound);
      EXPECT_EQ(restarted->get(key_of(3)).value_or(""), value_of(3, 0));
      ASSERT_OK(restarted->set("key", "value"));
    }
  }
}

TEST_F(SmallDatabase, DeletesInABatchOnADiskThatFilledAtOnce) {
  const auto database = open_resting();
  sim_.set_capacity(sim_.used_bytes());
  int sets = 0;
  while (database->set("key", "value").ok()) ASSERT_LT(++sets, 100);
  Batch batch;
  for (int i = 0; i < 100; ++i) batch.del(key_of(i));
  ASSERT_OK(database->write(batch));
  ASSERT_OK(database->del_range("a", "z"));
  sim_.set_capacity(kRoomyDiskBytes);
  let_pass(3s);
  EXPECT_OK(database->set("key", "value"));
}

// Each version is one commit. The files grow, shrink, are closed, reopened and shed on the way.
TEST_F(SmallDatabase, SurvivesACrashAtEveryStep) {
  options_.memory_budget = Options::kMinimumMemoryBudget;
  ASSERT_OK(write_all(*open(), 20, 0));
  sim_.record_history(true);
  std::vector<std::size_t> acknowledged_at{0};
  const auto write = [&](Database& database, int commits, int keys) {
    for (int i = 0; i < commits; ++i) {
      ASSERT_OK(write_all(database, keys, static_cast<int>(acknowledged_at.size())));
      acknowledged_at.push_back(sim_.operation_count());
    }
  };
  for (const int last_commits : {1, 20}) {
    const auto database = open();
    for (const int commits : {1, 5, 20, 1}) {
      write(*database, commits, 20);
      let_pass(2500ms);
    }
    write(*database, 1, 200);  // more than the ring holds
    write(*database, last_commits, 20);
  }
  SimRandom random(1);
  SimCrash crash = sim_.crash_points();
  for (std::size_t step = 0; step <= crash.operation_count() && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    crash.advance_to(step);
    const auto last = std::ranges::upper_bound(acknowledged_at, step) - acknowledged_at.begin() - 1;
    for (const bool is_kill : {true, false}) {
      const auto after =
          sim_.restart(is_kill ? crash.killed() : crash.image(crash.random_fates(&random)), step);
      after->record_history(false);
      const auto database = open(*after);
      const int version = std::stoi(database->get(key_of(0)).value());
      ASSERT_TRUE(version == last || version == last + 1) << version << " for " << last;
      expect_all(*database, 20, version);
      ASSERT_OK(database->set("key", "value"));
    }
  }
}

// A disk that can hang, under a database on the process's threads.
class HangingDisk final : public SimEnv {
 public:
  HangingDisk(std::latch* hanging, std::latch* released)
      : SimEnv(1), hanging_(*hanging), released_(*released) {}

  // At the next opening of a file whose name ends so.
  void hang(const char* suffix = ".table") {
    suffix_ = suffix;
    hangs_ = true;
  }
  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    if (hangs_ && path.ends_with(suffix_) && hangs_.exchange(false)) {
      hanging_.count_down();
      released_.wait();
    }
    return SimEnv::open_file(path, options);
  }
  std::unique_ptr<Executor> new_executor() override { return new_process_executor(); }

 private:
  std::latch& hanging_;
  std::latch& released_;
  std::string suffix_;
  std::atomic<bool> hangs_{false};
};

// More flushes and compactions hang than the pools run at once.
TEST(ManyDatabases, HangingJobsDoNotStallAnotherDatabase) {
  constexpr int kHanging = 24;
  constexpr int kInCompaction = 4;
  std::latch hanging(kHanging);
  std::latch released(1);
  std::vector<std::jthread> owners;
  owners.reserve(kHanging);
  for (int i = 0; i < kHanging; ++i) {
    owners.emplace_back([&, i] {
      HangingDisk disk(&hanging, &released);
      const auto database =
          Database::open("/db", {.memory_budget = 16 * kMiB, .env = &disk}).value();
      for (int version = 0; version < 2; ++version) {
        EXPECT_OK(database->flush());
        EXPECT_OK(write_all(*database, 100, version));
      }
      if (i < kInCompaction) {
        EXPECT_OK(database->flush());
      }
      disk.hang();
      EXPECT_OK(write_all(*database, i < kInCompaction ? 0 : 100, 1));
      EXPECT_OK(database->compact());
      expect_all(*database, 100, 1);
    });
  }
  hanging.wait();
  const TemporaryFolder folder;
  const Options options{.memory_budget = 16 * kMiB, .durability = Durability::kProcess};
  auto database = Database::open(folder / "db", options).value();
  for (int version = 0; version < 60; ++version) EXPECT_OK(write_all(*database, 1000, version));
  EXPECT_OK(database->compact());
  EXPECT_GT(database->statistics().flushes, 4U);
  EXPECT_GT(database->statistics().compactions, 0U);
  EXPECT_OK(Database::close(std::move(database)));
  released.count_down();
}

// Each start hangs, and the next begins when its turn has lapsed. A busy host only adds time.
TEST(ManyDatabases, DeferredStartsTakeTurnsAndPassHangingOnes) {
  constexpr int kHanging = 4;
  std::latch hanging(kHanging);
  std::latch released(1);
  std::deque<HangingDisk> disks;
  std::vector<std::unique_ptr<Database>> databases;
  const auto open = [](Env& env) { return Database::open("/db", {.env = &env}).value(); };
  for (int i = 0; i <= kHanging; ++i) {
    disks.emplace_back(&hanging, &released).set_capacity(kRoomyDiskBytes);
    ASSERT_OK(write_all(*open(disks.back()), 1, 0));
  }
  const auto begin = std::chrono::steady_clock::now();
  for (int i = 0; i < kHanging; ++i) {
    disks[i].hang("CURRENT.new");
    databases.push_back(open(disks[i]));
  }
  hanging.wait();
  EXPECT_GE(std::chrono::steady_clock::now() - begin, 1s + (kHanging - 1) * 250ms);
  EXPECT_OK(write_all(*open(disks.back()), 1, 1));
  released.count_down();
}

std::ptrdiff_t entries_in(const char* folder) {
  return std::distance(std::filesystem::directory_iterator(folder), {});
}

TEST(ManyDatabases, ShareThreadsAndKeepFourDescriptorsEach) {
  constexpr int kDatabases = 30;
  const TemporaryFolder folder;
  if (std::filesystem::space(folder.path()).available < 4096 * kMiB) GTEST_SKIP() << "needs 4 GiB";
  std::thread([] {}).join();  // ThreadSanitizer starts a thread of its own with the first one
  const auto threads = entries_in("/proc/self/task");
  const auto descriptors = entries_in("/proc/self/fd");
  std::vector<std::unique_ptr<Database>> databases;
  for (int i = 0; i < kDatabases; ++i) {
    databases.push_back(Database::connect(folder / std::to_string(i)).value());
    ASSERT_OK(write_all(*databases.back(), 100, i));
    if (i % 2 == 0) {
      ASSERT_OK(databases.back()->flush());
    }
  }
  const auto are_at_rest = [&] {
    return entries_in("/proc/self/task") <= threads + 7 &&
           entries_in("/proc/self/fd") <= descriptors + std::ptrdiff_t{4} * kDatabases + 2;
  };
  EXPECT_TRUE(eventually(are_at_rest));
  for (int i = 0; i < kDatabases; ++i) {
    const auto guest = Database::connect(folder / std::to_string(i)).value();
    expect_all(*guest, 100, i);
    ASSERT_OK(write_all(*guest, 1, 0));
  }
  databases.clear();
  EXPECT_EQ(entries_in("/proc/self/fd"), descriptors);
  EXPECT_TRUE(eventually([&] { return entries_in("/proc/self/task") <= threads; }));
}

TEST(ManyDatabases, TheFirstOnesCloseTheirSegmentsWhenMoreAreOpened) {
  const TemporaryFolder folder;
  if (std::filesystem::space(folder.path()).available < 4096 * kMiB) GTEST_SKIP() << "needs 4 GiB";
  const auto descriptors = entries_in("/proc/self/fd");
  std::vector<std::unique_ptr<Database>> databases;
  for (int i = 0; i < 17; ++i) {
    if (i == 16) std::this_thread::sleep_for(2500ms);  // the others come to rest
    databases.push_back(Database::open(folder / std::to_string(i)).value());
  }
  EXPECT_TRUE(eventually(
      [&] { return entries_in("/proc/self/fd") <= descriptors + 2 * std::ssize(databases); }));
}

#ifndef __SANITIZE_THREAD__  // it allows no new thread after a fork beside threads
TEST(ManyDatabases, AForkedChildHasThreadsOfItsOwn) {
  const TemporaryFolder folder;
  const auto parents = Database::connect(folder / "parent").value();
  ChildProcess child([&] {
    const auto own = Database::connect(folder / "child").value();
    const auto guest = Database::connect(folder / "child").value();
    return write_all(*guest, 100, 1).ok() && own->compact().ok() &&
           write_all(*Database::connect(folder / "parent").value(), 100, 2).ok();
  });
  ASSERT_TRUE(child.succeeds());
  expect_all(*parents, 100, 2);
  expect_all(*Database::open(folder / "child").value(), 100, 1);
}
#endif

TEST(SmallFiles, AFewDatabasesWriteAtTheDescriptorLimit) {
  const TemporaryFolder folder;
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit low{static_cast<rlim_t>(entries_in("/proc/self/fd")) + 64, usual.rlim_max};
  for (const bool is_reopened : {false, true}) {
    const auto database = Database::open(folder / "db").value();
    ASSERT_OK(is_reopened ? Status() : database->compact());  // ends with a rest
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
    std::vector<int> taken;
    for (int next = dup(STDERR_FILENO); next >= 0; next = dup(STDERR_FILENO)) taken.push_back(next);
    Status written;
    for (int i = 0; i < 100 && written.ok(); ++i) written = write_all(*database, 1, i);
    for (const int descriptor : taken) close(descriptor);
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
    EXPECT_OK(written);
  }
}

TEST(SmallFiles, AReadOnlyOpenerKeepsTheTablesThatItsWriterRemoves) {
  const TemporaryFolder folder;
  const auto database = Database::open(folder / "db").value();
  ASSERT_OK(write_all(*database, 20, 0));
  ASSERT_OK(database->compact());
  const auto view = Database::open(folder / "db", {.read_only = true}).value();
  std::this_thread::sleep_for(100ms);  // it loads its table, after which a writer would close it
  ASSERT_OK(write_all(*database, 20, 1));
  ASSERT_OK(database->compact());
  const Result<VerifyReport> report = view->verify();
  ASSERT_OK(report);
  EXPECT_EQ(report->problems, std::vector<std::string>());
}

TEST(SmallFiles, AWriterShedsNoWalWhileAReadOnlyFeedIsOpen) {
  const TemporaryFolder folder;
  const auto visit = [&] {
    const auto database = Database::open(folder / "db").value();
    for (int version = 1; version <= 30; ++version) EXPECT_OK(write_all(*database, 1000, version));
  };
  const auto read = [&] { return Database::open(folder / "db", {.read_only = true}).value(); };
  visit();
  {
    const auto view = read();
    ChangeFeed feed = view->changes().value();
    visit();
    visit();
    for (int commit = 0; commit < 60; ++commit) {
      const auto next = feed.next(0ms);
      ASSERT_OK(next);
      ASSERT_TRUE(next->has_value());
    }
  }
  visit();
  EXPECT_EQ(read()->statistics().memtable_entries, 0U);
}

TEST(SmallFiles, ReadOnlyOpenersSeeEveryCommitWhileTheyGrowAndShrink) {
  const TemporaryFolder folder;
  const auto database = Database::open(folder / "db", {.durability = Durability::kProcess}).value();
  ASSERT_OK(write_all(*database, 20, 0));
  std::atomic<int> acknowledged{0};
  const std::jthread writer([&](const std::stop_token& stop) {
    for (int version = 1; !stop.stop_requested(); ++version) {
      EXPECT_OK(write_all(*database, 20, version));
      acknowledged = version;
      if (version % 50 == 0) {
        EXPECT_OK(database->compact());  // ends with a rest
      }
    }
  });
  for (int views = 0; views < 100 || acknowledged < 500;) {
    const int least = acknowledged;
    const auto view = Database::open(folder / "db", {.read_only = true});
    if (view.status().is(StatusCode::kBusy)) continue;
    ASSERT_OK(view);
    const int version = std::stoi((*view)->get(key_of(0)).value());
    ASSERT_GE(version, least);
    expect_all(**view, 20, version);
    ++views;
  }
}

}  // namespace
}  // namespace ashlar::small_database_test
