// Changes in batches on a simulated disk. bindings/python/tests/test_batches.py has the other
// targets.
#include "ashlar/batch_job.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "ashlar/database.h"
#include "base/job_keys.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar::batch_job_test {
namespace {

constexpr std::string_view kAddOne = R"({"$inc": {"n": 1}})";

// Documents d0, d1, … have n = 0 and their number in i.
void fill(Database& database, uint64_t documents) {
  for (uint64_t i = 0; i < documents; ++i) {
    const std::string number = std::to_string(i);
    ASSERT_OK(database.set("d" + number, R"({"n":0,"i":)" + number + "}"));
  }
}

std::unique_ptr<Database> open_on(SimEnv& env) {
  Options options;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.durability = Durability::kProcess;
  options.env = &env;
  return Database::open("/db", options).value();
}

TEST(BatchJobTest, ResumesAfterACrashAtAnyMoment) {
  constexpr uint64_t kDocuments = 700;
  constexpr uint64_t kImages = 80;
  SimEnv env(1);
  auto database = open_on(env);
  fill(*database, kDocuments);
  ASSERT_OK(database->create_index("n", {.prefix = "d", .fields = {"n"}}));
  ASSERT_OK(database->flush());
  const uint64_t first = env.crash_points().operation_count();
  const auto flush = [&](uint64_t changed) { return changed % 2 != 0 || database->flush().ok(); };
  ASSERT_OK(update_where_in_batches(*database, "d", "n >= 0", kAddOne, {"j", flush}));
  database.reset();

  SimCrash crash = env.crash_points();
  uint64_t unfinished = 0;
  for (uint64_t image = 0; image <= kImages; ++image) {
    SCOPED_TRACE(image);
    crash.advance_to(first + image * (crash.operation_count() - first) / kImages);
    SimRandom fates(image);
    const auto after = env.restart(
        image % 3 == 0 ? crash.killed(0) : crash.image(crash.random_fates(&fates)), image);
    const auto reopened = open_on(*after);
    const uint64_t done = reopened->count_where("d", "n = 1").value();
    const auto jobs = batch_jobs(*reopened).value();
    EXPECT_EQ(jobs.empty() ? 0 : jobs[0].changed, done);
    unfinished += done > 0 && done < kDocuments ? 1 : 0;
    EXPECT_EQ(update_where_in_batches(*reopened, "d", "n >= 0", kAddOne, {"j"}).value(),
              kDocuments);
    EXPECT_EQ(reopened->count_where("d", "n = 1", {.plan = "scan"}).value(), kDocuments);
    EXPECT_TRUE(reopened->verify().value().problems.empty());
  }
  EXPECT_GT(unfinished, 0U);
}

// A search asks for progress once for every 256 rows.
TEST(BatchJobTest, ASelectiveFilterUsesItsIndex) {
  SimEnv env(1);
  const auto database = open_on(env);
  fill(*database, 30'000);
  const auto count_calls = [&] {
    int calls = 0;
    const BatchJobOptions options{.progress = [&](uint64_t) { return ++calls > 0; }};
    EXPECT_EQ(update_where_in_batches(*database, "d", "i < 50", kAddOne, options).value(), 50U);
    return calls;
  };
  EXPECT_GT(count_calls(), 100);
  ASSERT_OK(database->create_index("i", {.prefix = "d", .fields = {"i"}}));
  EXPECT_LT(count_calls(), 10);
}

TEST(BatchJobTest, ADamagedRecordIsRefusedAndCanBeRemoved) {
  SimEnv env(1);
  const auto database = open_on(env);
  fill(*database, 1);
  const auto run = [&] { return update_where_in_batches(*database, "d", "{}", kAddOne, {"j"}); };
  ASSERT_OK(run());
  const std::string record = database->get("ashlar:job:j").value();
  for (std::size_t at = 0; at < record.size(); ++at) {
    ASSERT_OK(database->set("ashlar:job:j", record.substr(0, at) + "}"));
    EXPECT_EQ(run().status().is(StatusCode::kCorruption), at + 1 < record.size()) << at;
    ASSERT_OK(database->set("ashlar:job:j", std::string(record).replace(at, 1, "\\")));
    EXPECT_EQ(run().value_or(1), 1U);
  }
  EXPECT_EQ(database->get("d0").value(), R"({"n":1,"i":0})");
  ASSERT_OK(remove_batch_job(*database, "j"));
  EXPECT_EQ(database->count().value(), 1U);
}

using Names = std::vector<std::string>;

Names names_in(const EntryRange& range) {
  Names names;
  for (const Entry& entry : range) names.emplace_back(entry.key);
  EXPECT_OK(range.status());
  return names;
}

// Compares each range between the bounds with `keys`, which are in ascending order.
void expect_ranges(const Database& database, const Names& keys) {
  const Names bounds{"", "a", "ashlar:job:", "ashlar:job:k", "ashlar:job;", "d1", "\xff\xffz"};
  for (const std::string& from : bounds) {
    for (const std::string& to : bounds) {
      if ((!to.empty() && to <= from) || has_only_job_keys(from, to)) continue;
      SCOPED_TRACE(testing::Message() << from << " to " << to);
      Names expected = keys;
      std::erase_if(expected, [&](const std::string& key) {
        return key < from || (!to.empty() && key >= to);
      });
      EXPECT_EQ(names_in(database.range(from, to)), expected);
      EXPECT_EQ(database.count_range(from, to).value(), expected.size());
      std::ranges::reverse(expected);
      EXPECT_EQ(names_in(database.range(from, to, {.reverse = true})), expected);
      std::ranges::reverse(expected);
      expected.resize(std::min<std::size_t>(expected.size(), 3));
      EXPECT_EQ(names_in(database.range(from, to, {.limit = 3})), expected);
    }
  }
}

TEST(BatchJobTest, RangesCountsAndFeedsSkipItsRecord) {
  SimEnv env(1);
  const auto database = open_on(env);
  const Names keys{"0", "ashlar:job", "ashlar:job;", "d0", "d1", "\xff\xff"};
  for (const std::string& key : keys) ASSERT_OK(database->set(key, "{}"));
  ChangeFeed feed = database->changes().value();
  ASSERT_OK(update_where_in_batches(*database, "d", "{}", kAddOne, {"j"}));
  const ChangeSet first = feed.next({}).value().value_or(ChangeSet());
  EXPECT_EQ(first.changes.size(), 2U);
  expect_ranges(*database, keys);
  ASSERT_OK(database->compact());
  expect_ranges(*database, keys);
  ASSERT_OK(database->set("0", "{}"));
  expect_ranges(*database, keys);
  ASSERT_OK(database->begin_transaction());
  expect_ranges(*database, keys);
  ASSERT_OK(database->rollback());
  EXPECT_EQ(names_in(database->prefix("ashlar:job:")), Names{"ashlar:job:j"});
}

TEST(BatchJobTest, OnlyTheDeletionOfAllKeysTakesItsRecord) {
  SimEnv env(1);
  const auto database = open_on(env);
  fill(*database, 2);
  ASSERT_OK(update_where_in_batches(*database, "d", "{}", kAddOne, {"j"}));
  ASSERT_OK(database->del_range("a", "d1"));
  EXPECT_EQ(database->count().value(), 1U);
  ASSERT_OK(database->transact([](Transaction& each) { return each.del_range("a", ""); }));
  EXPECT_EQ(database->count().value(), 0U);
  EXPECT_EQ(batch_jobs(*database).value().size(), 1U);
  ASSERT_OK(database->del_range("", ""));
  EXPECT_TRUE(batch_jobs(*database).value().empty());
}

TEST(BatchJobTest, IsNoPartOfATransaction) {
  SimEnv env(1);
  const auto database = open_on(env);
  ASSERT_OK(database->begin_transaction());
  EXPECT_TRUE(
      delete_where_in_batches(*database, "", "{}").status().is(StatusCode::kInvalidArgument));
  ASSERT_OK(database->rollback());
}

}  // namespace
}  // namespace ashlar::batch_job_test
