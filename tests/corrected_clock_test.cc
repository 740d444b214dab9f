// A wall clock that was two hours ahead and is corrected: new deadlines count from the right time,
// and keys that had expired stay expired.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar::corrected_clock_test {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr uint64_t kErrorUs = 7'200'000'000;

class CorrectedClock : public testing::Test {
 protected:
  // "session" expires by the wrong clock, and "lease" outlasts it.
  void SetUp() override {
    open();
    ASSERT_OK(db_->create_index("n", {.fields = {"n"}}));
    ASSERT_OK(db_->set("session", R"({"n": 1})", {.ttl = hours(1)}));
    ASSERT_OK(db_->set("lease", R"({"n": 2})", {.ttl = hours(3)}));
    sim_->set_wall_clock_us(sim_->wall_clock_us() + kErrorUs);
    EXPECT_CODE(db_->get("session"), kNotFound);
  }

  void open(bool read_only = false, const char* folder = "/db") {
    db_.reset();
    auto opened = Database::open(folder, {.memory_budget = Options::kMinimumMemoryBudget,
                                          .read_only = read_only,
                                          .env = sim_.get()});
    ASSERT_OK(opened);
    db_ = *std::move(opened);
  }
  void move_to(std::unique_ptr<SimEnv> world) {
    db_.reset();
    sim_ = std::move(world);
  }
  void correct() { sim_->set_wall_clock_us(sim_->wall_clock_us() - kErrorUs); }
  std::chrono::system_clock::time_point now() const {
    return std::chrono::system_clock::time_point(std::chrono::microseconds(sim_->wall_clock_us()));
  }

  void expect_only_the_lease() {
    EXPECT_CODE(db_->get("session"), kNotFound);
    EXPECT_TRUE(db_->exists("lease").value());
    EXPECT_EQ(db_->count_where("", "n > 0").value(), 1U);
  }
  void expect_that_a_ttl_lasts_its_duration() {
    ASSERT_OK(db_->set("lock", "mine", {.ttl = seconds(1)}));
    EXPECT_TRUE(db_->exists("lock").value());
    sim_->advance(seconds(2));
    EXPECT_FALSE(db_->exists("lock").value());
  }

  std::unique_ptr<SimEnv> sim_ = std::make_unique<SimEnv>(1);
  std::unique_ptr<Database> db_;
};

TEST_F(CorrectedClock, ANewTtlLastsItsDuration) {
  correct();
  expect_that_a_ttl_lasts_its_duration();
  expect_only_the_lease();
  EXPECT_TRUE(db_->verify().value().problems.empty());
}

TEST_F(CorrectedClock, AFutureDeadlineIsInTheFuture) {
  correct();
  ASSERT_OK(db_->expire("lease", now() + hours(1)));
  expect_only_the_lease();
  sim_->advance(minutes(61));
  EXPECT_FALSE(db_->exists("lease").value());
}

TEST_F(CorrectedClock, TheTimeLeftCountsFromTheRightTime) {
  correct();
  EXPECT_GT(db_->ttl("lease").value(), minutes(179));
}

TEST_F(CorrectedClock, ANewTransactionTakesAnExpiredLock) {
  correct();
  Transaction transaction = db_->begin();
  EXPECT_CODE(transaction.get("session"), kNotFound);
  ASSERT_OK(transaction.set("session", "new", seconds(1)));
  EXPECT_TRUE(transaction.exists("session").value());
  ASSERT_OK(transaction.commit());
  EXPECT_EQ(db_->get("session").value(), "new");
}

TEST_F(CorrectedClock, ATransactionOfTheWrongTimeConflicts) {
  Transaction transaction = db_->begin();
  correct();
  ASSERT_OK(transaction.expire("lease", now() + hours(1)));
  EXPECT_CODE(transaction.commit(), kConflict);
  expect_only_the_lease();
}

TEST_F(CorrectedClock, OnlyATransactionThatHasUsedTheWrongTimeConflicts) {
  ASSERT_OK(db_->set("lasting", "v"));
  Transaction timeless = db_->begin();
  ASSERT_OK(timeless.set("copy", timeless.get("lease").value()));
  Transaction with_ttl = db_->begin();
  ASSERT_OK(with_ttl.set("late", "v", seconds(1)));
  Transaction with_deadline = db_->begin();
  correct();
  ASSERT_OK(with_deadline.expire("lasting", now() + hours(1)));  // past, by its clock
  EXPECT_OK(timeless.commit());
  EXPECT_CODE(with_ttl.commit(), kConflict);
  EXPECT_CODE(with_deadline.commit(), kConflict);
  EXPECT_TRUE(db_->exists("lasting").value());
}

TEST_F(CorrectedClock, AnOpenSnapshotRevivesNothing) {
  const Snapshot snapshot = db_->snapshot();
  correct();
  expect_that_a_ttl_lasts_its_duration();
  EXPECT_CODE(db_->get("session", {.snapshot = &snapshot}), kNotFound);
  EXPECT_EQ(db_->range("", "", {.snapshot = &snapshot}).to_vector().size(), 1U);
  EXPECT_EQ(db_->count_where("", "n > 0", {.snapshot = &snapshot}).value(), 1U);
}

TEST_F(CorrectedClock, AReopeningAfterAKillRevivesNothing) {
  ASSERT_OK(db_->set("brief", "v", {.ttl = seconds(1)}));
  sim_->advance(seconds(2));
  EXPECT_CODE(db_->get("brief"), kNotFound);
  move_to(sim_->after_kill(2));
  correct();
  for (const bool read_only : {true, false, false}) {
    open(read_only);
    expect_only_the_lease();
    EXPECT_CODE(db_->get("brief"), kNotFound);
  }
  expect_that_a_ttl_lasts_its_duration();
}

TEST_F(CorrectedClock, AFailedRewindRevivesNothing) {
  correct();
  sim_->inject({.call = SimCall::kWrite, .lasting = true});
  EXPECT_LT(db_->ttl("lease").value(), minutes(61));
  expect_only_the_lease();
  move_to(sim_->after_kill(2));
  open();
  expect_only_the_lease();
  expect_that_a_ttl_lasts_its_duration();
}

TEST_F(CorrectedClock, ACheckpointRevivesNothing) {
  db_.reset();
  correct();
  for (const bool read_only : {true, false}) {
    open(read_only);
    ASSERT_OK(db_->checkpoint(read_only ? "/first" : "/second"));
  }
  for (const char* copy : {"/first", "/second"}) {
    open(false, copy);
    expect_only_the_lease();
    expect_that_a_ttl_lasts_its_duration();
    expect_only_the_lease();
  }
}

TEST_F(CorrectedClock, AKeyThatNobodySawExpiredSurvivesAReopening) {
  db_.reset();
  sim_->set_wall_clock_us(sim_->wall_clock_us() + kErrorUs);
  open();
  ASSERT_OK(db_->set("other", "v", {.ttl = hours(1)}));
  EXPECT_OK(db_->get("other"));
  move_to(sim_->after_kill(2));
  correct();
  correct();
  open();
  expect_that_a_ttl_lasts_its_duration();
  expect_only_the_lease();
}

TEST_F(CorrectedClock, AKeyThatWasAboutToExpireSurvivesAReopening) {
  ASSERT_OK(db_->set("brief", "v", {.ttl = seconds(4)}));
  db_.reset();
  correct();
  open();
  expect_that_a_ttl_lasts_its_duration();
  EXPECT_OK(db_->get("brief"));
}

TEST_F(CorrectedClock, ScansAndFlushesExpireKeysForGood) {
  for (const int way : {0, 1, 2, 3}) {
    SCOPED_TRACE(way);
    ASSERT_OK(db_->set("a", "v", {.ttl = minutes(1)}));
    if (way == 3) ASSERT_OK(db_->flush());
    ASSERT_OK(db_->set("b", "v", {.ttl = minutes(2)}));
    sim_->set_wall_clock_us(sim_->wall_clock_us() + kErrorUs);
    if (way < 2) {
      EXPECT_TRUE(db_->range("a", "c", {.reverse = way == 1}).to_vector().empty());
    }
    if (way == 2) ASSERT_OK(db_->compact());
    if (way == 3) ASSERT_OK(db_->flush());
    move_to(sim_->after_kill(2));
    correct();
    open();
    EXPECT_TRUE(db_->range("a", "c").to_vector().empty());
  }
}

TEST_F(CorrectedClock, ACloseAfterManyExpiriesKeepsTheNextKey) {
  constexpr int kKeys = 1000;
  Batch batch;  // one commit, because closing would flush a long WAL and drop what has expired
  for (int i = 1; i <= kKeys + 1; ++i) batch.set("k" + std::to_string(kKeys + i), "v", seconds(i));
  ASSERT_OK(db_->write(batch));
  sim_->set_wall_clock_us(sim_->wall_clock_us() + kErrorUs);
  sim_->record_history(false);
  sim_->record_history(true);
  EXPECT_TRUE(db_->range("k", "k2001").to_vector().empty());
  EXPECT_LT(sim_->crash_points().operation_count(), 50U);
  db_.reset();
  correct();
  open();
  EXPECT_EQ(db_->range("k", "l").to_vector().size(), 1U);
}

// As after a release that does not keep the record, or after the other files were replaced.
TEST_F(CorrectedClock, TheRecordOfOtherDataExpiresNothing) {
  db_.reset();
  const auto entries = sim_->list("/db").value();
  std::map<std::string, std::string> saved;
  for (const DirectoryEntry& entry : entries) {
    const std::string path = "/db/" + entry.name;
    if (entry.name.starts_with('.')) saved[path] = read_file(*sim_, path, 1024).value();
  }
  ASSERT_FALSE(saved.empty());
  correct();
  open();
  ASSERT_OK(db_->set("new", "v", {.ttl = minutes(1)}));
  ASSERT_OK(db_->flush());
  db_.reset();
  for (const auto& [path, bytes] : saved) ASSERT_OK(replace_file(*sim_, path, bytes));
  open();
  expect_that_a_ttl_lasts_its_duration();
  EXPECT_OK(db_->get("new"));
}

// [TTL-4]
TEST_F(CorrectedClock, APowerCutNeitherRevivesAKeyNorExpiresANewOne) {
  sim_->record_history(false);
  sim_->record_history(true);  // the record of the wrong time is on the disk
  correct();
  ASSERT_OK(db_->set("new", "v", {.ttl = hours(1)}));
  SimCrash crash = sim_->crash_points();
  db_.reset();
  const std::unique_ptr<SimEnv> first = std::move(sim_);
  constexpr uint64_t kImagesPerPoint = 4;
  for (uint64_t image = 0; image / kImagesPerPoint <= crash.operation_count(); ++image) {
    SCOPED_TRACE(image);
    crash.advance_to(image / kImagesPerPoint);
    SimRandom fates(image);
    move_to(first->restart(crash.image(crash.random_fates(&fates)), image));
    open();
    expect_only_the_lease();
    if (crash.position() == crash.operation_count()) EXPECT_OK(db_->get("new"));
  }
}

}  // namespace
}  // namespace ashlar::corrected_clock_test
