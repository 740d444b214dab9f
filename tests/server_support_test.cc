// What the engine offers a server's threads: reads that never wait for the disk, prefetching, a
// forecast of write stalls, and the commit turn.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/no_wait.h"
#include "env/posix/posix_env.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/recipe.h"
#include "support/stored_entries.h"
#include "support/temporary_folder.h"

namespace ashlar::server_support_test {
namespace {

using namespace std::chrono_literals;

std::string numbered(uint32_t number) {
  return "k" + std::to_string(100'000 + number);
}

// Every tenth value is in a value file.
std::string value_of(uint32_t number) {
  return Recipe{number, number % 10 == 0 ? 2'000U : 100U}.make();
}

class Simulated : public testing::Test {
 protected:
  Simulated() {
    sim_.record_history(false);
    reopen();
  }

  void reopen() {
    db_.reset();
    const auto count_complaint = [this](LogLevel level, std::string_view) {
      if (level >= LogLevel::kWarning) ++complaints_;
    };
    db_ = Database::open("/db", {.memory_budget = Options::kMinimumMemoryBudget,
                                 .durability = Durability::kProcess,
                                 .logger = count_complaint,
                                 .env = &sim_})
              .value();
  }
  Engine& engine() { return DatabaseInternals::engine(*db_); }

  SimEnv sim_{1};
  int complaints_ = 0;
  std::unique_ptr<Database> db_;
};

// No file is resident: background work, which would load them, has not run since the opening.
class ColdDatabase : public Simulated {
 protected:
  static constexpr uint32_t kKeys = 2'000;

  ColdDatabase() {
    for (uint32_t i = 0; i < kKeys; ++i) EXPECT_OK(db_->set(numbered(i), value_of(i)));
    EXPECT_OK(db_->compact());
    reopen();
    EXPECT_OK(db_->set("in memory", "1"));
  }

  void expect_unharmed() {
    for (uint32_t i = 0; i < kKeys; ++i) ASSERT_EQ(db_->get(numbered(i)).value(), value_of(i));
    EXPECT_EQ(db_->count("k").value(), kKeys);
    EXPECT_EQ(db_->statistics().state, "ok");
    EXPECT_EQ(complaints_, 0);
  }
};

TEST_F(ColdDatabase, NoWaitRefusesWhatNeedsAFileAndLeavesNoTrace) {
  const uint64_t reads = sim_.calls(SimCall::kRead);
  {
    NoWaitScope scope;
    EXPECT_EQ(db_->get("in memory").value(), "1");
    EXPECT_FALSE(scope.was_refused());
    EXPECT_CODE(db_->get(numbered(1)), kBusy);
    EXPECT_TRUE(scope.was_refused());
    scope.reset();
    EXPECT_FALSE(scope.was_refused());
    EXPECT_CODE(db_->begin().exists(numbered(1)), kBusy);
    EXPECT_CODE(db_->count("k"), kBusy);
    EXPECT_CODE(db_->prefix("k", {.reverse = true}).status(), kBusy);
    EXPECT_CODE(db_->begin().count("k"), kBusy);
    EXPECT_TRUE(scope.was_refused());
  }
  EXPECT_EQ(sim_.calls(SimCall::kRead), reads);
  expect_unharmed();
}

TEST_F(ColdDatabase, NoWaitReadsCachedPagesButNoValueFile) {
  for (const uint32_t number : {10U, 11U}) ASSERT_TRUE(db_->exists(numbered(number)).value());
  {
    const NoWaitScope scope;
    EXPECT_EQ(db_->get(numbered(11)).value(), value_of(11));
    EXPECT_TRUE(db_->exists(numbered(10)).value());
    EXPECT_CODE(db_->get(numbered(10)), kBusy);
  }
  expect_unharmed();
}

// Every call of the clock appears to take long enough for get_many to start its thread pool.
TEST(NoWait, GetManyStaysOnItsThread) {
  struct SlowClock : SimEnv {
    using SimEnv::SimEnv;
    uint64_t monotonic_ns() override {
      advance(1ms);
      return SimEnv::monotonic_ns();
    }
  } sim(1);
  sim.set_reads(0ns, 8);
  const Options options{.memory_budget = Options::kMinimumMemoryBudget, .env = &sim};
  auto db = Database::open("/db", options).value();
  std::vector<std::string> keys;
  Batch batch;
  for (uint32_t i = 1; i < 2'000; ++i) batch.set(keys.emplace_back(numbered(i)), value_of(i));
  ASSERT_OK(db->write(batch));
  ASSERT_OK(db->compact());
  db.reset();
  db = Database::open("/db", options).value();
  ASSERT_OK(db->get(keys.front()));
  const uint64_t reads = sim.calls(SimCall::kRead);
  const NoWaitScope scope;
  EXPECT_CODE(db->get_many(keys), kBusy);
  EXPECT_EQ(sim.calls(SimCall::kRead), reads);
}

TEST_F(ColdDatabase, NoWaitDoesNotApplyToSimulatedBackgroundWork) {
  {
    const NoWaitScope scope;
    ASSERT_OK(db_->compact());
    EXPECT_FALSE(scope.was_refused());
    EXPECT_TRUE(NoWaitScope::is_active());
  }
  expect_unharmed();
}

TEST(NoWait, AppliesToTheInnermostScopeOfOneThread) {
  const NoWaitScope outer;
  std::thread([] { EXPECT_FALSE(NoWaitScope::is_active()); }).join();
  {
    const NoWaitScope inner;
    EXPECT_CODE(NoWaitScope::refuse(), kBusy);
    EXPECT_TRUE(inner.was_refused());
  }
  EXPECT_TRUE(NoWaitScope::is_active());
  EXPECT_FALSE(outer.was_refused());
}

bool supports_no_wait(const std::string& path) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  char byte = 0;
  const iovec piece{&byte, 1};
  const bool is_read = preadv2(descriptor, &piece, 1, 0, RWF_NOWAIT) == 1;
  close(descriptor);
  return is_read;
}

TEST(NoWait, ARealFileIsReadFromTheOsPageCacheOrRefused) {
  const TemporaryFolder folder;
  const std::string bytes = Recipe{1, 8'192}.make();
  write_file_bytes(folder / "file", bytes);
  const auto file = real_env()->open_file(folder / "file", {.one_of_many = true}).value();
  std::string read(bytes.size(), '\0');
  const NoWaitScope scope;
  const Status cached = file->read(0, read.data(), read.size());
  EXPECT_EQ(cached.ok(), supports_no_wait(folder / "file"));
  EXPECT_EQ(read == bytes, cached.ok());
  EXPECT_EQ(scope.was_refused(), !cached.ok());
  // A short read, as of a partly cached range, is not taken for damage.
  EXPECT_CODE(file->read(4'096, read.data(), read.size()), kBusy);
  EXPECT_TRUE(scope.was_refused());
}

TEST_F(ColdDatabase, PrefetchReadsNoFile) {
  ASSERT_OK(put_head(*db_, "head", "h"));
  std::vector<std::string> keys{"", "absent", "head", "in memory"};
  for (uint32_t i = 0; i < 100; ++i) keys.push_back(numbered(i));
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  for (int round = 0; round < 2; ++round) {
    const uint64_t reads = sim_.calls(SimCall::kRead);
    engine().prefetch(views);
    engine().prefetch({});
    EXPECT_EQ(sim_.calls(SimCall::kRead), reads);
    sim_.run_background();  // makes the files resident
  }
  expect_unharmed();
}

// --- Write stalls --------------------------------------------------------------------------------

// Background work runs only when a writer waits for it, so every kind of stall occurs.
TEST_F(Simulated, ACommitDoesNotStallUnlessThatWasForecast) {
  const std::string value(500, 'v');
  int calm = 0;
  for (uint32_t i = 0; i < 40'000; ++i) {
    const bool may_stall = engine().may_stall_writer(16384);
    const uint64_t time = sim_.monotonic_ns();
    const uint64_t syncs = sim_.calls(SimCall::kSync);
    ASSERT_OK(db_->set(numbered(i * 7919 % 40'000), value));
    if (may_stall) continue;
    ++calm;
    ASSERT_EQ(sim_.monotonic_ns(), time) << i;
    ASSERT_EQ(sim_.calls(SimCall::kSync), syncs) << i;
  }
  EXPECT_GT(calm, 1'000);
  EXPECT_LT(calm, 40'000);
}

TEST_F(Simulated, AFullDiskOrAFailedLogForecastsAStall) {
  ASSERT_OK(engine().keep_usual_log_sizes());                // as a server does
  ASSERT_OK(db_->set("large", std::string(64 << 10, 'v')));  // ends the first, short segment
  ASSERT_OK(db_->wait_for_background());
  EXPECT_FALSE(engine().may_stall_writer(16384));
  EXPECT_FALSE(engine().is_out_of_space());
  sim_.set_capacity(sim_.used_bytes());
  Status written;
  for (uint32_t i = 0; written.ok(); ++i) written = db_->set(numbered(i), value_of(i));
  EXPECT_CODE(written, kNoSpace);
  EXPECT_TRUE(engine().is_out_of_space());
  EXPECT_TRUE(engine().may_stall_writer(16384));
  sim_.set_capacity(UINT64_MAX);
  ASSERT_OK(db_->wait_for_background());
  ASSERT_OK(db_->set("again", "1"));
  EXPECT_FALSE(engine().is_out_of_space());
  sim_.inject({.lasting = true, .path_part = ".log"});
  EXPECT_FALSE(db_->sync().ok());
  EXPECT_TRUE(engine().may_stall_writer(16384));
}

// --- The commit turn -----------------------------------------------------------------------------

constexpr uint32_t kDocuments = 300;

// Changes the indexed field of every document, in one transaction that holds the turn.
Status write_batch(const Database& db, int generation, bool flushes) {
  const std::lock_guard turn(DatabaseInternals::indexes(db).commit_turn());
  const auto transaction = begin_stored(db);
  for (uint32_t i = 0; i < kDocuments; ++i) {
    ASHLAR_TRY(
        transaction->set_until(numbered(i), "{\"n\":" + std::to_string(generation) + "}", 0));
  }
  if (flushes) ASHLAR_TRY(DatabaseInternals::engine(db).flush());
  return transaction->commit();
}

TEST_F(Simulated, IndexWorkInsideTheWaitsOfTheTurnsHolderStandsBack) {
  ASSERT_OK(write_batch(*db_, 0, false));
  {
    const std::lock_guard turn(DatabaseInternals::indexes(*db_).commit_turn());
    ASSERT_OK(db_->create_index("by_n", {.fields = {"n"}, .wait = false}));
    const uint64_t sequence = db_->statistics().sequence;
    sim_.run_background();
    EXPECT_EQ(db_->statistics().sequence, sequence);
  }
  for (int generation = 1; db_->indexes()->front().state != IndexState::kReady; ++generation) {
    ASSERT_LT(generation, 100);
    ASSERT_OK(write_batch(*db_, generation, true));
    sim_.advance(20ms);
    sim_.run_background();
  }
  EXPECT_TRUE(db_->verify().value().problems.empty());
}

TEST(CommitTurn, BatchesNeverConflictAndBuildsFinishBesideThem) {
  const TemporaryFolder folder;
  const auto db = Database::open(folder / "db", {.memory_budget = Options::kMinimumMemoryBudget,
                                                 .durability = Durability::kProcess})
                      .value();
  ASSERT_OK(write_batch(*db, 0, false));
  std::atomic<bool> done{false};
  std::thread writer([&] {
    for (int generation = 1; !done; ++generation) {
      ASSERT_OK(write_batch(*db, generation, generation % 20 == 0));
    }
  });
  EXPECT_OK(db->create_index("first", {.fields = {"n"}}));
  EXPECT_OK(db->rebuild_index("first"));
  EXPECT_OK(db->create_index("second", {.fields = {"n"}}));
  EXPECT_OK(db->drop_index("first"));
  done = true;
  writer.join();
  EXPECT_TRUE(db->verify().value().problems.empty());
}

}  // namespace
}  // namespace ashlar::server_support_test
