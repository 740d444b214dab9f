// Following a database into a backup folder, on a simulated disk: every restore is a state that
// the database has had.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>

#include "ashlar/backup.h"
#include "ashlar/database.h"
#include "base/try.h"
#include "care/backup_pruning.h"
#include "care/commit_merger.h"
#include "care/commit_shipper.h"
#include "care/live_backup.h"
#include "care/restore.h"
#include "db/log/follow_request.h"
#include "support/expect.h"
#include "support/layered_database.h"
#include "support/power_loss.h"
#include "support/random.h"
#include "support/random_faults.h"
#include "support/recipe.h"

namespace ashlar::continuous_backup_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// What `ashlar DB backup FOLDER --follow` does, step by step.
struct Follower {
  explicit Follower(SimEnv& world) : env(world), shipper(world, "/db", "/backup") {}

  Status add_base() {
    const auto start = [&](uint64_t id, const Position& state) {
      database_id = id;
      return shipper.has_chain() ? Status() : shipper.start_chain(id, state);
    };
    return back_up_live_folder(env, "/db", "/backup", start, [](auto...) { return true; }).status();
  }
  Status catch_up() {
    while (true) {
      const auto shipped = shipper.ship();
      if (!shipped.ok() || !shipped->has_more) return shipped.status();
    }
  }
  Status prune() { return prune_backups(env, "/backup", database_id, {.count = 1}).status(); }
  Status merge() {
    if (!merger) merger.emplace(env, CommitLog(env, "/backup", database_id));
    while (merger->has_work(shipper.newest().number)) {
      ASHLAR_TRY_ASSIGN(const auto bases, read_base_backups(env, "/backup"));
      ASHLAR_TRY(merger->merge(bases, shipper.newest().number).status());
    }
    return {};
  }

  SimEnv& env;
  CommitShipper shipper;
  std::optional<CommitMerger> merger;
  uint64_t database_id = 0;
};

// With `refusal`, the restore must be refused, and is repeated with the time that the error gives.
Contents restored(SimEnv& env, std::optional<uint64_t> to_us = {}, std::string* refusal = nullptr) {
  EXPECT_OK(env.remove_tree("/restored"));
  RestoreOptions options{.to_us = to_us, .memory_budget = 64 << 20, .env = &env};
  if (refusal != nullptr) {
    const SpellAdvice follow = [&](const RestoreAdvice& advice) {
      options.number = advice.number;
      options.to_us = advice.to_us;
      return std::string();
    };
    const Status refused =
        restore_backup_with_progress("/backup", "/restored", options, follow, [](auto...) {
          return true;
        }).status();
    EXPECT_CODE(refused, kInvalidArgument);
    *refusal = refused.message();
  }
  const auto report = restore_backup("/backup", "/restored", options);
  EXPECT_OK(report);
  return report.ok() ? open_and_read(env, "/restored") : Contents{};
}

std::vector<std::string> problems_of(SimEnv& env) {
  return verify_commit_files(env, "/backup", [](auto...) { return true; }).value();
}

class Following : public testing::Test {
 protected:
  void SetUp() override {
    sim_.record_history(false);
    reopen();
    ASSERT_OK(replace_file(sim_, join_path("/db", kFollowRequestFileName), ""));
    ASSERT_OK(follower_.add_base());
    note_state();
  }

  void reopen() {
    database_.reset();
    database_ = Database::open("/db", layered_options(sim_)).value();
  }
  void note_state() {
    sim_.advance(std::chrono::seconds(1));
    states_.emplace_back(sim_.wall_clock_us(), expected_);
    sim_.advance(std::chrono::seconds(1));
  }
  void commit(uint32_t value_bytes = 100) {
    const std::string key = "key" + std::to_string(random_.below(20));
    expected_[key] = Recipe{random_.next(), value_bytes}.make();
    ASSERT_OK(database_->set(key, expected_[key], {.durability = Durability::kProcess}));
    note_state();
  }
  void ship_commits(int count) {
    for (int step = 0; step < count; ++step) {
      commit();
      ASSERT_OK(follower_.catch_up());
    }
  }
  bool has_had(const Contents& contents) const {
    return std::ranges::count(states_, contents, &std::pair<uint64_t, Contents>::second) > 0;
  }
  std::vector<std::string> commit_files() {
    std::vector<std::string> files = sim_.files_below("/backup/commits");
    std::erase_if(files, [](const std::string& path) { return path.ends_with("IDLE"); });
    std::ranges::sort(files);
    return files;
  }

  SimEnv sim_{1};
  Random random_{test_seed()};
  Follower follower_{sim_};
  std::unique_ptr<Database> database_;
  Contents expected_;
  std::vector<std::pair<uint64_t, Contents>> states_;
};

TEST_F(Following, EveryMomentComesBackAcrossFlushesOpeningsAndHugeValues) {
  for (int step = 1; step <= 24; ++step) {
    commit(step % 7 == 0 ? 1 << 20 : 100);
    sim_.run_background();
    if (step % 4 == 0) {
      ASSERT_OK(database_->compact());
    }
    if (step % 5 == 0) reopen();
    if (step % 11 == 0) {
      ASSERT_OK(follower_.add_base());
    }
    if (step % 6 == 0) {
      ASSERT_OK(follower_.catch_up());
    }
  }
  for (const auto& [time_us, contents] : states_) EXPECT_TRUE(restored(sim_, time_us) == contents);
  EXPECT_EQ(restorable_periods(sim_, "/backup")->size(), 1U);
  EXPECT_THAT(problems_of(sim_), ElementsAre());
  std::string warning;
  EXPECT_TRUE(restored(sim_, sim_.wall_clock_us() + 1, &warning) == expected_);
  EXPECT_THAT(warning, HasSubstr("before the time asked for"));
}

TEST_F(Following, APowerCutLeavesAPrefixWithoutAGapAndCanBeResumed) {
  sim_.record_history(true);
  for (int step = 1; step <= 9; ++step) {
    commit();
    ASSERT_OK(follower_.catch_up());
    if (step % 3 != 0) continue;
    ASSERT_OK(follower_.add_base());
    ASSERT_OK(follower_.prune());
  }
  at_power_losses(sim_, 120, test_seed(), [&](SimEnv& after) {
    EXPECT_TRUE(has_had(restored(after)));
    EXPECT_THAT(problems_of(after), ElementsAre());
    const auto database = Database::open("/db", layered_options(after)).value();
    ASSERT_OK(database->set("after", "the power cut"));
    Follower again(after);
    ASSERT_OK(again.shipper.resume());
    if (again.catch_up().is(StatusCode::kNotFound)) {
      ASSERT_OK(again.add_base());
    }
    EXPECT_TRUE(restored(after) == contents_of(*database));
  });
}

TEST_F(Following, CommitsThatTheWriterHasLostAreNotMixedWithItsLaterOnes) {
  reopen();
  commit();
  database_.reset();
  const auto earlier = bytes_below(sim_, "/db");
  const Contents kept = expected_;
  reopen();
  commit();
  ASSERT_OK(follower_.catch_up());
  const auto [lost_us, lost] = states_.back();
  database_.reset();
  for (const std::string& path : sim_.files_below("/db")) ASSERT_OK(sim_.remove(path));
  for (const auto& [path, bytes] : earlier) ASSERT_OK(replace_file(sim_, path, bytes));
  expected_ = kept;
  reopen();
  for (int step = 0; step < 3; ++step) commit();

  EXPECT_THAT(follower_.catch_up().to_string(), HasSubstr("lost its last commits"));
  ASSERT_OK(follower_.add_base());
  commit();
  ASSERT_OK(follower_.catch_up());
  EXPECT_TRUE(restored(sim_) == expected_);
  EXPECT_TRUE(restored(sim_, lost_us) == lost);
  EXPECT_EQ(restorable_periods(sim_, "/backup")->size(), 2U);
  EXPECT_THAT(problems_of(sim_), ElementsAre());
}

TEST_F(Following, AnyFailingCallIsMadeUpForLater) {
  const auto attempt = [&] {
    commit();
    for (const Status& step : {follower_.catch_up(), follower_.add_base(), follower_.prune()}) {
      EXPECT_FALSE(step.is(StatusCode::kNotFound)) << step.to_string();
    }
  };
  const auto check = [&] {
    ASSERT_OK(follower_.catch_up());
    ASSERT_TRUE(restored(sim_) == expected_);
    ASSERT_THAT(problems_of(sim_), ElementsAre());
  };
  at_random_faults(sim_, 100, 12, {"backup", "commits"}, attempt, check);
}

TEST_F(Following, EachMissingOrDamagedFileIsFoundAndNeverSkipped) {
  for (int step = 0; step < 4; ++step) {
    commit();
    ASSERT_OK(follower_.catch_up());
  }
  ASSERT_OK(follower_.catch_up());
  const std::vector<std::string> files = commit_files();
  ASSERT_EQ(files.size(), 5U);
  ASSERT_OK(replace_file(sim_, files[1] + ".bak", "a stray file"));
  for (std::size_t i = 1; i < files.size(); ++i) {
    const std::string bytes = sim_.contents(files[i]).value();
    ASSERT_OK(sim_.remove(files[i]));
    EXPECT_THAT(problems_of(sim_), ElementsAre(HasSubstr("are missing")));
    std::string warning;
    EXPECT_TRUE(restored(sim_, states_.back().first, &warning) == states_[i - 1].second);
    EXPECT_THAT(warning, HasSubstr("the backup ends at"));
    ASSERT_OK(replace_file(sim_, files[i], bytes.substr(0, bytes.size() - 1)));
    EXPECT_THAT(problems_of(sim_), ElementsAre(HasSubstr("cut off")));
    EXPECT_TRUE(
        restore_backup("/backup", "/other", {.env = &sim_}).status().is(StatusCode::kCorruption));
    ASSERT_OK(replace_file(sim_, files[i], bytes));
  }
}

TEST_F(Following, PruningKeepsAPeriodAcrossManyFiles) {
  constexpr int kCommits = 2100;
  for (int step = 1; step <= kCommits; ++step) {
    commit(1);
    ASSERT_OK(follower_.catch_up());
    if (step % 600 == 0) {
      ASSERT_OK(follower_.add_base());
    }
  }
  const auto& [time_us, contents] = states_[1500];
  const uint64_t period_us = sim_.wall_clock_us() - time_us;
  EXPECT_EQ(prune_backups(sim_, "/backup", follower_.database_id, {.period_us = period_us}).value(),
            2U);
  EXPECT_LE(commit_files().size(), kCommits - 1200 + 2U);
  EXPECT_TRUE(restored(sim_, time_us) == contents);
  EXPECT_TRUE(restored(sim_) == expected_);
  EXPECT_THAT(problems_of(sim_), ElementsAre());
}

TEST_F(Following, MergedFilesKeepEveryMomentAcrossOpeningsAndBaseBackups) {
  for (int step = 1; step <= 115; ++step) {
    commit(step == 70 ? 2 << 20 : 100);
    if (step % 9 == 0) reopen();
    if (step == 20 || step == 60) {
      ASSERT_OK(follower_.add_base());
    }
    ASSERT_OK(follower_.catch_up());
    ASSERT_OK(follower_.merge());
  }
  EXPECT_LT(commit_files().size(), 26U);
  for (const auto& [time_us, contents] : states_) EXPECT_TRUE(restored(sim_, time_us) == contents);
  EXPECT_THAT(problems_of(sim_), ElementsAre());
  ASSERT_OK(follower_.prune());
  EXPECT_EQ(list_backups("/backup", &sim_)->size(), 1U);
  EXPECT_TRUE(restored(sim_) == expected_);
}

TEST_F(Following, APowerCutDuringAMergeLosesNothingAndTheNextMergeEndsIt) {
  ship_commits(62);
  sim_.record_history(true);
  ASSERT_OK(follower_.merge());
  const std::size_t files = commit_files().size();
  at_power_losses(sim_, 60, test_seed(), [&](SimEnv& after) {
    EXPECT_TRUE(restored(after) == expected_);
    EXPECT_THAT(problems_of(after), ElementsAre());
    CommitMerger again(after, CommitLog(after, "/backup", follower_.database_id));
    ASSERT_OK(again.merge({}, follower_.shipper.newest().number));
    EXPECT_LE(after.files_below("/backup/commits").size(), files + 2);  // IDLE and IDLE.new
    EXPECT_TRUE(restored(after) == expected_);
  });
}

TEST_F(Following, AFailedMergeIsMadeUpForLater) {
  const auto attempt = [&] {
    for (int step = 0; step < 25; ++step) {
      commit();
      static_cast<void>(follower_.catch_up().ok());
    }
    static_cast<void>(follower_.merge().ok());
  };
  const auto check = [&] {
    ASSERT_OK(follower_.catch_up());
    ASSERT_OK(follower_.merge());
    ASSERT_TRUE(restored(sim_) == expected_);
    ASSERT_THAT(problems_of(sim_), ElementsAre());
  };
  at_random_faults(sim_, 30, 12, {"merge.new", "_0000"}, attempt, check);
}

TEST_F(Following, DamageIsNotMergedAndIsFoundInAMergedFile) {
  ship_commits(112);
  const std::string damaged = commit_files()[70];
  ASSERT_OK(sim_.flip_bit(damaged, 200));
  ASSERT_OK(follower_.merge());
  EXPECT_THAT(problems_of(sim_), ElementsAre(HasSubstr(damaged)));
  ASSERT_OK(sim_.flip_bit(damaged, 200));
  const std::string merged = commit_files()[1];
  ASSERT_THAT(merged, HasSubstr("000000002_000000049-"));
  for (int round = 0; round < 50; ++round) {
    const uint64_t bit = random_.below(sim_.contents(merged)->size() * 8);
    ASSERT_OK(sim_.flip_bit(merged, bit));
    EXPECT_THAT(problems_of(sim_), ElementsAre(HasSubstr(merged)));
    ASSERT_OK(sim_.flip_bit(merged, bit));
  }
  EXPECT_TRUE(restored(sim_) == expected_);
}

// The long test runs for a week.
TEST_F(Following, ACommitEachSecondNeedsFewFiles) {
  constexpr uint64_t kDay = 86'400;
  const char* const given = std::getenv("ASHLAR_FOLLOWED_SECONDS");
  const uint64_t seconds = given != nullptr ? std::strtoull(given, nullptr, 10) : 3000;
  const uint64_t start_us = sim_.wall_clock_us();
  for (uint64_t second = 1; second <= seconds; ++second) {
    sim_.advance(std::chrono::microseconds(start_us + second * 1'000'000 - sim_.wall_clock_us()));
    ASSERT_OK(database_->set("n", std::to_string(second), {.durability = Durability::kProcess}));
    ASSERT_OK(follower_.catch_up());
    ASSERT_OK(follower_.merge());
    if (second % 1000 == 0) sim_.run_background();
    if (second % kDay == 0) {
      ASSERT_OK(follower_.add_base());
    }
  }
  const std::size_t files = sim_.files_below("/backup").size();
  std::printf("%zu files\n", files);
  EXPECT_LT(files, 100 + seconds / 45);
  for (int round = 0; round < 10; ++round) {
    const uint64_t second = 1 + random_.below(seconds - 1);
    const Contents expected{{"n", std::to_string(second)}};
    EXPECT_TRUE(restored(sim_, start_us + second * 1'000'000 + 500'000) == expected) << second;
  }
}

}  // namespace
}  // namespace ashlar::continuous_backup_test
