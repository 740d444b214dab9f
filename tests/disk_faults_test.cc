// A disk that fails, fills up or lies, and a clock that jumps: an error or a right answer, never a
// wrong one; what was acknowledged is there when the fault is gone.
//
// ASHLAR_SEED repeats a run; ASHLAR_FAULTS sets the number of injected errors.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/recipe.h"

namespace ashlar::disk_faults_test {
namespace {

using std::chrono::milliseconds;

class DiskFaults : public testing::Test {
 protected:
  DiskFaults() : sim_(std::make_unique<SimEnv>(1)) { sim_->record_history(false); }
  ~DiskFaults() override { database_.reset(); }

  Options options() {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = sim_.get();
    return options;
  }
  Status open() {
    database_.reset();
    auto opened = Database::open("/db", options());
    if (!opened.ok()) return opened.status();
    database_ = std::move(opened).value();
    return {};
  }
  // After the end of the process, which writes nothing more.
  Status reopen_after_kill() {
    std::unique_ptr<SimEnv> after = sim_->after_kill(2);
    database_.reset();
    sim_ = std::move(after);
    sim_->record_history(false);
    return open();
  }

  std::unique_ptr<SimEnv> sim_;
  std::unique_ptr<Database> database_;
};

// --- A log that was written by several processes -------------------------------------------------

// Each process was killed, or closed the database; the last one's commits waited for the disk.
class LogOfSeveral : public DiskFaults, public testing::WithParamInterface<bool> {
 protected:
  void live() {
    const WriteOptions fast{.durability = Durability::kProcess, .ttl = {}};
    ASSERT_OK(open());
    for (int i = 0; i < 10; ++i) ASSERT_OK(database_->set("early" + std::to_string(i), "1", fast));
    early_ = segments();
    ASSERT_OK(reopen());
    for (int i = 0; i < 10; ++i) ASSERT_OK(database_->set("late" + std::to_string(i), "1"));
    std::unique_ptr<SimEnv> after = sim_->after_kill(3);
    database_.reset();
    sim_ = std::move(after);
  }
  Status reopen() { return GetParam() ? reopen_after_kill() : open(); }
  std::set<std::string> segments() {
    std::set<std::string> found;
    for (const std::string& path : sim_->files_below("/db")) {
      if (path.ends_with(".log")) found.insert(path);
    }
    return found;
  }
  void expect_corruption() { EXPECT_CODE(Database::open("/db", options()), kCorruption); }

  std::set<std::string> early_;
};

TEST_P(LogOfSeveral, MissesTheFilesOfTheLast) {
  live();
  for (const std::string& path : segments()) {
    if (!early_.contains(path)) ASSERT_OK(sim_->erase(path));
  }
  expect_corruption();
}

TEST_P(LogOfSeveral, MissesTheHeaderOfTheLast) {
  live();
  for (const std::string& path : segments()) {
    if (!early_.contains(path)) ASSERT_OK(sim_->overwrite(path, 0, std::string(4096, '\0')));
  }
  expect_corruption();
}

TEST_P(LogOfSeveral, NoticesAWrongBitAtTheEndOfTheFirst) {
  live();
  const std::string& first = *early_.begin();
  const std::size_t end = sim_->contents(first)->find("early9");
  ASSERT_NE(end, std::string::npos);
  ASSERT_OK(sim_->flip_bit(first, 8 * end));
  expect_corruption();
}

TEST_P(LogOfSeveral, NoticesThatTheFirstWasCut) {
  live();
  ASSERT_OK(sim_->set_length(*early_.begin(), 4096 + 200));
  expect_corruption();
}

INSTANTIATE_TEST_SUITE_P(Ends, LogOfSeveral, testing::Bool(),
                         [](const auto& how) { return how.param ? "Killed" : "Closed"; });

TEST_F(DiskFaults, DamageBehindWhatAReplayHasFlushedIsCorruption) {
  ASSERT_OK(open());
  const std::string value(1000, 'v');
  const WriteOptions fast{.durability = Durability::kProcess, .ttl = {}};
  for (int i = 0; i < 2500; ++i) ASSERT_OK(database_->set("key" + std::to_string(i), value, fast));
  ASSERT_OK(database_->sync());
  ASSERT_OK(database_->set("last", "1"));  // shows that all before it was on the disk
  auto after = sim_->after_kill(2);
  std::string damaged;
  for (const std::string& path : after->files_below("/db")) {
    const std::size_t at =
        path.ends_with(".log") ? after->contents(path)->find("key2400") : std::string::npos;
    if (at == std::string::npos) continue;
    damaged = path;
    ASSERT_OK(after->flip_bit(path, 8 * at));
    ASSERT_OK(after->erase("/db/log.ring"));
  }
  ASSERT_FALSE(damaged.empty());
  const auto segments = [&] {
    const std::vector<std::string> files = after->files_below("/db");
    return std::count_if(files.begin(), files.end(),
                         [](const std::string& path) { return path.ends_with(".log"); });
  };
  const auto before = segments();
  Options opening = options();
  opening.env = after.get();
  const Status status = Database::open("/db", opening).status();
  EXPECT_CODE(status, kCorruption);
  EXPECT_NE(status.message().find(damaged), std::string::npos) << status.to_string();
  EXPECT_EQ(segments(), before);
}

// The last commits of a replay may be what fills a memtable.
TEST_F(DiskFaults, AReplayLeavesNoFileBehindWhereverItFlushes) {
  const std::string value(500, 'v');
  for (int count = 8; count < 30; ++count) {
    SCOPED_TRACE(count);
    database_.reset();
    sim_ = std::make_unique<SimEnv>(1);
    sim_->record_history(false);
    ASSERT_OK(open());
    const WriteOptions fast{.durability = Durability::kProcess, .ttl = {}};
    for (int i = 0; i < count; ++i) {
      Batch batch;
      for (int part = 0; part < 200; ++part) {
        batch.set("key" + std::to_string(i * 200 + part), value);
      }
      ASSERT_OK(database_->write(batch, fast));
    }
    ASSERT_OK(reopen_after_kill());
    database_.reset();  // removes the reserve, but no file that the replay has left
    for (const std::string& path : sim_->files_below("/db")) {
      if (!path.ends_with(".log")) continue;
      EXPECT_NE(sim_->contents(path)->substr(0, 64), std::string(64, '\0')) << path;
    }
  }
}

// Commits that wait for the disk take a block each: some number of them fills a segment.
TEST_F(DiskFaults, ALogThatEndsWithItsSegmentIsThereWhenItIsNeeded) {
  for (const bool killed : {false, true}) {
    for (int count = 253; count < 259; ++count) {
      SCOPED_TRACE(std::to_string(count) + (killed ? ", killed" : ", closed"));
      database_.reset();
      sim_ = std::make_unique<SimEnv>(1);
      sim_->record_history(false);
      ASSERT_OK(open());
      for (int i = 0; i < count; ++i) {
        ASSERT_OK(database_->set("key" + std::to_string(i), "1"));
        sim_->run_background();
      }
      ASSERT_OK(database_->flush());
      if (killed) {
        sim_->advance(std::chrono::seconds(10));  // idle
        sim_->run_background();
      }
      ASSERT_OK(killed ? reopen_after_kill() : open());
      EXPECT_EQ(database_->count().value(), static_cast<uint64_t>(count));
    }
  }
}

// --- A full disk ---------------------------------------------------------------------------------

TEST_F(DiskFaults, AFullDiskRefusesWritesUntilThereIsRoom) {
  ASSERT_OK(open());
  for (int round = 0; round < 3; ++round) {
    SCOPED_TRACE(round);
    sim_->set_capacity(sim_->used_bytes() + (3 << 20));
    std::map<std::string, Recipe> written;
    Status status;
    for (uint64_t i = 0; i < 30'000 && status.ok(); ++i) {
      const Recipe recipe{i, 3000};
      const std::string key = std::to_string(round) + ":" + std::to_string(i);
      status = database_->set(key, recipe.make(), {.durability = Durability::kProcess, .ttl = {}});
      if (status.ok()) written[key] = recipe;
    }
    EXPECT_TRUE(status.is(StatusCode::kNoSpace)) << status.to_string();
    EXPECT_FALSE(written.empty());
    for (const auto& [key, recipe] : written) ASSERT_EQ(database_->get(key).value(), recipe.make());
    EXPECT_EQ(database_->count(std::to_string(round) + ":").value(), written.size());

    sim_->set_capacity(UINT64_MAX);
    for (int second = 0; second < 10; ++second) {
      sim_->advance(std::chrono::seconds(1));
      sim_->run_background();
    }
    EXPECT_OK(database_->set("room", "again"));
    EXPECT_OK(database_->flush());
    for (const auto& [key, recipe] : written) ASSERT_EQ(database_->get(key).value(), recipe.make());
    if (round == 1) ASSERT_OK(reopen_after_kill());
    for (const auto& [key, recipe] : written) ASSERT_EQ(database_->get(key).value(), recipe.make());
  }
}

TEST_F(DiskFaults, OpeningOnAFullDiskSaysSoAndHarmsNothing) {
  ASSERT_OK(open());
  ASSERT_OK(database_->set("k", "v"));
  database_.reset();
  sim_->set_capacity(sim_->used_bytes());
  const Status full = open();
  if (!full.ok()) {
    EXPECT_TRUE(full.is(StatusCode::kNoSpace)) << full.to_string();
  }
  database_.reset();
  sim_->set_capacity(UINT64_MAX);
  ASSERT_OK(open());
  EXPECT_EQ(database_->get("k").value(), "v");
}

// --- No more file descriptors --------------------------------------------------------------------

TEST_F(DiskFaults, WithoutFileDescriptorsReadsGoOnAndWritesResumeWhenThereAreSome) {
  ASSERT_OK(open());
  ASSERT_OK(database_->set("before", "1"));
  sim_->inject({.call = SimCall::kOpen, .lasting = true, .code = StatusCode::kBusy});
  std::map<std::string, Recipe> written;
  Status status;
  for (uint64_t i = 0; i < 30'000 && status.ok(); ++i) {
    const Recipe recipe{i, 3000};
    const std::string key = "key" + std::to_string(i);
    status = database_->set(key, recipe.make(), {.durability = Durability::kProcess, .ttl = {}});
    if (status.ok()) written[key] = recipe;
  }
  EXPECT_CODE(status, kBusy);
  EXPECT_FALSE(written.empty());
  EXPECT_EQ(database_->get("before").value(), "1");
  for (const auto& [key, recipe] : written) ASSERT_EQ(database_->get(key).value(), recipe.make());

  sim_->clear_faults();
  for (int second = 0; second < 10; ++second) {
    sim_->advance(std::chrono::seconds(1));
    sim_->run_background();
  }
  EXPECT_OK(database_->set("after", "2"));
  EXPECT_OK(database_->flush());
  ASSERT_OK(reopen_after_kill());
  for (const auto& [key, recipe] : written) ASSERT_EQ(database_->get(key).value(), recipe.make());
  EXPECT_EQ(database_->get("after").value(), "2");
}

// --- A log that can't be written -----------------------------------------------------------------

TEST_F(DiskFaults, AFailedLogWriteMakesTheDatabaseReadOnly) {
  ASSERT_OK(open());
  ASSERT_OK(database_->set("before", "1"));
  // Log segments are written with synced writes, so a write is the sync.
  sim_->inject({.call = SimCall::kWrite, .path_part = ".log"});
  sim_->inject({.call = SimCall::kSync, .path_part = ".log"});
  EXPECT_CODE(database_->set("failing", "2"), kIoError);
  sim_->clear_faults();
  EXPECT_CODE(database_->set("after", "3"), kReadOnly);
  EXPECT_CODE(database_->set("after", "3", {.durability = Durability::kProcess, .ttl = {}}),
              kReadOnly);
  EXPECT_CODE(database_->sync(), kReadOnly);
  EXPECT_FALSE(database_->statistics().writable);
  EXPECT_NE(database_->statistics().state, "ok");
  EXPECT_EQ(database_->get("before").value(), "1");
  EXPECT_CODE(database_->get("after"), kNotFound);

  ASSERT_OK(reopen_after_kill());
  EXPECT_EQ(database_->get("before").value(), "1");
  const auto failing = database_->get("failing");
  EXPECT_TRUE(failing.ok() ? *failing == "2" : failing.status().is(StatusCode::kNotFound));
  EXPECT_OK(database_->set("after", "3"));
}

// --- Any call fails ------------------------------------------------------------------------------

// A workload that meets one error somewhere, and what it was told.
class FaultedRun {
 public:
  FaultedRun(SimEnv& sim, uint64_t seed) : sim_(sim), random_(seed) {
    options_.memory_budget = Options::kMinimumMemoryBudget;
    options_.env = &sim;
  }

  // Writes, flushes, merges and reopens; errors are taken note of and otherwise ignored.
  void work() {
    std::unique_ptr<Database> database = open();
    for (int i = 0; i < 60; ++i) {
      if (database == nullptr || random_.one_in(25)) {
        database.reset();
        database = open();
      }
      if (database != nullptr) step(*database);
    }
  }

  // Opens without faults: every key has a value that it may have.
  void check() {
    const auto opened = Database::open("/db", options_);
    ASSERT_OK(opened);
    for (const auto& [key, values] : possible_) {
      const auto found = (*opened)->get(key);
      if (found.ok()) {
        EXPECT_TRUE(values.contains(*found)) << key << " is " << abbreviate(*found);
      } else {
        EXPECT_TRUE(found.status().is(StatusCode::kNotFound)) << found.status().to_string();
        EXPECT_TRUE(values.contains(std::nullopt)) << key << " is lost";
      }
    }
    const auto report = (*opened)->verify();
    ASSERT_OK(report);
    EXPECT_TRUE(report->problems.empty()) << report->problems.front();
  }

 private:
  using Value = std::optional<std::string>;

  std::unique_ptr<Database> open() {
    auto opened = Database::open("/db", options_);
    return opened.ok() ? std::move(opened).value() : nullptr;
  }

  void step(Database& database) {
    const std::string key = "key" + std::to_string(random_.below(12));
    const uint64_t kind = random_.below(20);
    if (kind < 9) {
      write(key, Recipe{random_.next(), random_value_bytes(random_, 9000)}.make(), database);
    } else if (kind < 11) {
      write(key, std::nullopt, database);
    } else if (kind < 15) {
      read(key, database);
    } else if (kind < 17) {
      (void)database.flush();
    } else if (kind < 18) {
      (void)database.compact();
    } else {
      sim_.advance(milliseconds(60));
      sim_.run_background();
    }
  }

  void write(const std::string& key, Value value, Database& database) {
    const WriteOptions options{
        .durability = random_.one_in(2) ? Durability::kDisk : Durability::kProcess, .ttl = {}};
    const Status status = value ? database.set(key, *value, options) : database.del(key, options);
    std::set<Value>& values =
        possible_.try_emplace(key, std::set<Value>{std::nullopt}).first->second;
    // A write that failed may have happened or not.
    if (status.ok())
      values = {value};
    else
      values.insert(value);
  }

  void read(const std::string& key, Database& database) {
    const auto found = database.get(key);
    const auto values = possible_.find(key);
    if (found.ok()) {
      ASSERT_TRUE(values != possible_.end() && values->second.contains(*found)) << key;
    } else if (found.status().is(StatusCode::kNotFound)) {
      ASSERT_TRUE(values == possible_.end() || values->second.contains(std::nullopt)) << key;
    }
  }

  SimEnv& sim_;
  Random random_;
  Options options_;
  std::map<std::string, std::set<Value>> possible_;
};

TEST(InjectedErrors, ACreationWhoseWritesAreCutShortCanBeTriedAgain) {
  for (uint64_t skip = 0; skip < 40; ++skip) {
    for (const uint64_t bytes : {3, 10, 100}) {
      SCOPED_TRACE("write " + std::to_string(skip) + ", " + std::to_string(bytes) + " bytes");
      SimEnv sim(1);
      Options options;
      options.memory_budget = Options::kMinimumMemoryBudget;
      options.env = &sim;
      SimFault fault;
      fault.call = SimCall::kWrite;
      fault.skip = skip;
      fault.lasting = true;
      fault.code = StatusCode::kIoError;
      fault.bytes = bytes;
      sim.inject(fault);
      (void)Database::open("/db", options).ok();
      sim.clear_faults();
      ASSERT_OK(Database::open("/db", options));
    }
  }
}

TEST(InjectedErrors, EndInAnErrorOrARightAnswer) {
  const uint64_t first_seed = test_seed();
  const uint64_t faults = environment_number("ASHLAR_FAULTS", 400);
  Random random(first_seed);
  for (uint64_t i = 0; i < faults && !testing::Test::HasFailure(); ++i) {
    const uint64_t seed = i == 0 ? first_seed : random.next();
    Random draw(seed);
    SCOPED_TRACE(seed_text(seed));
    SimEnv sim(seed);
    sim.record_history(false);
    FaultedRun run(sim, seed);
    SimFault fault;
    fault.call = static_cast<SimCall>(draw.below(static_cast<uint64_t>(SimCall::kCount)));
    fault.skip = draw.below(draw.one_in(2) ? 20 : 300);
    fault.lasting = draw.one_in(3);
    static constexpr StatusCode kCodes[] = {StatusCode::kIoError, StatusCode::kNoSpace,
                                            StatusCode::kBusy};
    fault.code = kCodes[draw.below(3)];
    if (fault.call == SimCall::kWrite && draw.one_in(2)) fault.bytes = draw.below(5000);
    SCOPED_TRACE(std::string(to_string(fault.call)) + " " + std::to_string(fault.skip) +
                 (fault.lasting ? " and all after it" : "") + ", " +
                 std::string(to_string(fault.code)));
    sim.inject(fault);
    run.work();
    sim.clear_faults();
    run.check();
  }
}

TEST(InjectedErrors, ALostOrMisdirectedTableWriteIsNeverAWrongAnswer) {
  const uint64_t first_seed = test_seed();
  const uint64_t faults = environment_number("ASHLAR_FAULTS", 400) / 4;
  Random random(first_seed);
  uint64_t met = 0;
  for (uint64_t i = 0; i < faults && !testing::Test::HasFailure(); ++i) {
    const uint64_t seed = i == 0 ? first_seed : random.next();
    Random draw(seed);
    SCOPED_TRACE(seed_text(seed));
    SimEnv sim(seed);
    sim.record_history(false);
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &sim;
    SimFault fault;
    fault.effect = draw.one_in(2) ? SimFault::Effect::kLost : SimFault::Effect::kMisdirected;
    fault.bytes = 4096 * draw.between(1, 3);
    fault.path_part = draw.one_in(3) ? ".values" : ".table";
    fault.skip = i == 0 ? 0 : draw.below(3);
    sim.inject(fault);
    // By a flush or merge; one that nothing waits for tells it as an event.
    bool noticed = false;
    options.listener = [&](const Event& event) {
      noticed |= event.kind == Event::Kind::kCorruptionFound;
    };
    {
      const auto opened = Database::open("/db", options);
      ASSERT_OK(opened);
      for (uint64_t key = 0; key < 200; ++key) {
        ASSERT_OK((*opened)->set("key" + std::to_string(key),
                                 Recipe{key, 900 + static_cast<uint32_t>(key)}.make(),
                                 {.durability = Durability::kProcess, .ttl = {}}));
      }
      noticed |= !(*opened)->flush().ok();
      if (draw.one_in(2)) noticed |= !(*opened)->compact().ok();
    }
    const bool struck = !sim.fault_waits();
    met += struck;
    sim.clear_faults();
    const auto opened = Database::open("/db", options);
    if (!opened.ok()) {
      EXPECT_TRUE(struck) << opened.status().to_string();
      continue;
    }
    for (uint64_t key = 0; key < 200; ++key) {
      const auto found = (*opened)->get("key" + std::to_string(key));
      if (found.ok()) {
        ASSERT_EQ(*found, (Recipe{key, 900 + static_cast<uint32_t>(key)}.make()));
      } else {
        ASSERT_FALSE(found.status().is(StatusCode::kNotFound)) << key << " is lost";
      }
    }
    const auto report = (*opened)->verify();
    EXPECT_EQ(struck, noticed || !report.ok() || !report->problems.empty());
  }
  EXPECT_GT(met, 0u);
}

// --- The clock -----------------------------------------------------------------------------------

TEST_F(DiskFaults, AClockThatJumpsBackRevivesNothing) {
  ASSERT_OK(open());
  ASSERT_OK(database_->set("short", "1", {.durability = {}, .ttl = milliseconds(1000)}));
  ASSERT_OK(database_->set("ever", "2"));
  EXPECT_EQ(database_->get("short").value(), "1");
  const uint64_t then = sim_->wall_clock_us();
  sim_->set_wall_clock_us(then + 2'000'000);
  EXPECT_CODE(database_->get("short"), kNotFound);
  sim_->set_wall_clock_us(then - 3'600'000'000);
  EXPECT_CODE(database_->get("short"), kNotFound);
  EXPECT_FALSE(database_->exists("short").value());
  EXPECT_EQ(database_->count().value(), 1u);
  EXPECT_CODE(database_->ttl("short"), kNotFound);
  EXPECT_CODE(database_->persist("short"), kNotFound);
  EXPECT_EQ(database_->get("ever").value(), "2");
}

TEST_F(DiskFaults, AClockThatJumpsTenYearsAheadExpiresWhatIsDueAndNothingElse) {
  ASSERT_OK(open());
  for (int i = 0; i < 100; ++i) {
    const milliseconds ttl(i % 2 == 0 ? 0 : 60'000);
    ASSERT_OK(database_->set("key" + std::to_string(i), "v", {.durability = {}, .ttl = ttl}));
  }
  ASSERT_OK(database_->flush());
  sim_->advance(std::chrono::hours(24 * 3653));
  EXPECT_EQ(database_->count().value(), 50u);
  ASSERT_OK(database_->compact());
  EXPECT_EQ(database_->count().value(), 50u);
  ASSERT_OK(open());
  EXPECT_EQ(database_->count().value(), 50u);
  EXPECT_EQ(database_->get("key0").value(), "v");
  EXPECT_CODE(database_->get("key1"), kNotFound);
}

TEST_F(DiskFaults, ExpiryIsExactOnEveryReadPath) {
  ASSERT_OK(open());
  for (const bool flushed : {false, true}) {
    SCOPED_TRACE(flushed);
    ASSERT_OK(database_->set("k", "v", {.durability = {}, .ttl = milliseconds(500)}));
    if (flushed) ASSERT_OK(database_->flush());
    const uint64_t start = sim_->wall_clock_us();
    const auto there = [&] {
      const bool got = database_->get("k").ok();
      EXPECT_EQ(database_->exists("k").value(), got);
      EXPECT_EQ(database_->count().value(), got ? 1u : 0u);
      EXPECT_EQ(database_->range("", "").to_vector().size(), got ? 1u : 0u);
      EXPECT_EQ(database_->keys("k").to_vector().size(), got ? 1u : 0u);
      EXPECT_EQ(database_->ttl("k").ok(), got);
      EXPECT_EQ(database_->get_pinned("k").ok(), got);
      return got;
    };
    sim_->set_wall_clock_us(start + 498'000);
    EXPECT_TRUE(there());
    sim_->set_wall_clock_us(start + 501'000);
    EXPECT_FALSE(there());
  }
}

}  // namespace
}  // namespace ashlar::disk_faults_test
