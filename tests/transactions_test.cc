// Transactions as a program meets them: through Database, over threads, reopenings and retries.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::transactions_test {
namespace {

class Transactions : public testing::Test {
 protected:
  Transactions() { open(); }

  void open() {
    database_.reset();
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = env_.get();
    auto opened = Database::open("/db", options);
    ASSERT_OK(opened);
    database_ = std::move(opened).value();
  }
  // Everything that was not synced is gone.
  void cut_power() {
    auto after = env_->after_power_cut(7);
    database_.reset();
    env_ = std::move(after);
    open();
  }
  std::string get(std::string_view key) { return database_->get(key).value_or("-"); }

  std::unique_ptr<SimEnv> env_ = std::make_unique<SimEnv>(1);
  std::unique_ptr<Database> database_;
};

// --- Bound to a thread ---------------------------------------------------------------------------

TEST_F(Transactions, CallsOfTheThreadBelongToTheTransactionItBegan) {
  ASSERT_OK(database_->set("a", "1"));
  ASSERT_OK(database_->begin_transaction());
  ASSERT_OK(database_->set("a", "2"));
  ASSERT_OK(database_->set("b", "2"));
  ASSERT_OK(database_->del("b"));
  EXPECT_EQ(database_->increment("n", 3).value_or(0), 3);
  EXPECT_TRUE(database_->compare_and_set("a", "2", "3").value());
  Batch batch;
  batch.set("c", "3");
  ASSERT_OK(database_->write(batch));
  ASSERT_OK(database_->del_range("d", "e"));
  EXPECT_EQ(get("a"), "3");
  EXPECT_EQ(database_->get_pinned("c")->view(), "3");
  EXPECT_EQ(database_->get_many({"a", "b", "none"}).value(),
            (std::vector<std::optional<std::string>>{"3", std::nullopt, std::nullopt}));
  EXPECT_EQ(database_->keys("").to_vector(), (std::vector<std::string>{"a", "c", "n"}));
  EXPECT_EQ(database_->count().value_or(0), 3u);
  EXPECT_FALSE(database_->exists("b").value());
  const Snapshot snapshot = database_->snapshot();
  EXPECT_EQ(database_->get("a", {&snapshot}).value(), "1");
  std::thread([&] { EXPECT_EQ(get("a"), "1") << "another thread sees what is committed"; }).join();
  ASSERT_OK(database_->commit());
  EXPECT_EQ(database_->keys("").to_vector(), (std::vector<std::string>{"a", "c", "n"}));
  std::thread([&] { EXPECT_EQ(get("a"), "3"); }).join();
}

TEST_F(Transactions, ABatchHasTheTtlOfItsCallInABoundTransactionToo) {
  Batch batch;
  batch.set("a", "1");
  batch.set("b", "1", std::chrono::milliseconds(500));
  ASSERT_OK(database_->begin_transaction());
  ASSERT_OK(database_->write(batch, {.durability = {}, .ttl = std::chrono::seconds(5)}));
  ASSERT_OK(database_->commit());
  EXPECT_EQ(database_->ttl("a").value(), std::chrono::milliseconds(5000));
  EXPECT_EQ(database_->ttl("b").value(), std::chrono::milliseconds(500));
}

TEST_F(Transactions, AnIncrementGivesItsTtlToTheKeyThatItMakes) {
  using std::chrono::seconds;
  const auto increment = [&](std::string_view key, seconds ttl) {
    return database_->increment(key, 1, {.durability = {}, .ttl = ttl});
  };
  const auto expect_window = [&](std::string_view key) {
    EXPECT_EQ(increment(key, seconds(60)).value(), 1);
    EXPECT_EQ(increment(key, seconds(90)).value(), 2);
    EXPECT_EQ(database_->increment(key).value(), 3);
    EXPECT_EQ(database_->ttl(key).value(), seconds(60));
    EXPECT_CODE(increment(key, seconds(-1)), kInvalidArgument);
    ASSERT_OK(database_->persist(key));
    EXPECT_EQ(increment(key, seconds(60)).value(), 4);
    EXPECT_EQ(database_->ttl(key).value(), std::nullopt);
  };
  ASSERT_OK(database_->create_index("all", {.prefix = "indexed:", .fields = {"$"}}));
  expect_window("plain");
  expect_window("indexed:1");
  ASSERT_OK(increment("indexed:2", seconds(60)));
  ASSERT_OK(increment("indexed:2", seconds(90)));
  EXPECT_EQ(database_->verify().value().problems, std::vector<std::string>());
  ASSERT_OK(database_->begin_transaction());
  expect_window("bound");
  ASSERT_OK(database_->commit());
}

TEST_F(Transactions, ABatchThatIsRefusedLeavesNothingInATransaction) {
  ASSERT_OK(database_->set("old", "1"));
  Batch batch;
  batch.del_range("", "");
  batch.set("new", "1");
  batch.set("wrong", "1", std::chrono::milliseconds(-1));
  Transaction transaction = database_->begin();
  ASSERT_OK(transaction.set("before", "1"));
  EXPECT_CODE(transaction.write(batch), kInvalidArgument);
  EXPECT_EQ(transaction.get("old").value_or("-"), "1");
  ASSERT_OK(transaction.commit());
  ASSERT_OK(database_->begin_transaction());
  EXPECT_CODE(database_->write(batch), kInvalidArgument);
  ASSERT_OK(database_->commit());
  EXPECT_EQ(get("before"), "1");
  EXPECT_EQ(get("old"), "1");
  EXPECT_EQ(get("new"), "-");
}

TEST_F(Transactions, WhatWasReadTogetherIsComparedLikeWhatWasReadByItself) {
  ASSERT_OK(database_->set("a", "1"));
  for (const std::string_view changed : {"a", "absent", "another"}) {
    Transaction tx = database_->begin();
    ASSERT_OK(tx.set("own", "2"));
    const std::vector<std::optional<std::string>> expected{"1", std::nullopt, "2"};
    EXPECT_EQ(tx.get_many({"a", "absent", "own"}).value(), expected);
    ASSERT_OK(database_->set(changed, "1"));
    EXPECT_EQ(tx.get_many({"a", "absent", "own"}).value(), expected);
    EXPECT_EQ(tx.commit().is(StatusCode::kConflict), changed != "another") << changed;
    ASSERT_OK(database_->del("absent"));
  }
}

TEST_F(Transactions, RangesOutliveTheBoundTransactionThatTheyWereMadeIn) {
  for (const char* key : {"a1", "a3", "b"}) ASSERT_OK(database_->set(key, "{}"));
  for (const bool commits : {false, true}) {
    ASSERT_OK(database_->begin_transaction());
    ASSERT_OK(database_->set("a2", "{}"));
    const auto some = database_->keys("a");
    const auto all = database_->keys("");
    const auto documents = database_->find("a", "");
    ASSERT_OK(commits ? database_->commit() : database_->rollback());
    EXPECT_EQ(database_->statistics().open_transactions, 0u);
    ASSERT_OK(database_->begin_transaction());  // in the memory of the last one, if that is free
    ASSERT_OK(database_->del("a3"));
    EXPECT_EQ(some.to_vector(), (std::vector<std::string>{"a1", "a2", "a3"}));
    EXPECT_EQ(all.to_vector().size(), 4u);
    EXPECT_EQ(documents.to_vector().size(), 3u);
    ASSERT_OK(database_->rollback());
  }
}

// The log could not be read behind it.
TEST_F(Transactions, ARangeWithABoundLongerThanAnyKeyIsNotDeleted) {
  const std::string longest(65'536, 'a');
  const std::string far(200'000, 'a');
  ASSERT_OK(database_->set(longest, "v"));
  EXPECT_TRUE(database_->del_range(far, "b").is(StatusCode::kTooLarge));
  EXPECT_TRUE(database_->del_range("a", far).is(StatusCode::kTooLarge));
  EXPECT_TRUE(database_->begin().del_range(far, "b").is(StatusCode::kTooLarge));
  ASSERT_OK(database_->del_range(longest, longest + '\0'));
  ASSERT_OK(database_->set("c", "v"));
  open();
  EXPECT_EQ(get(longest), "-");
  EXPECT_EQ(get("c"), "v");
}

TEST_F(Transactions, ABoundTransactionCanBeRolledBack) {
  ASSERT_OK(database_->begin_transaction());
  ASSERT_OK(database_->set("a", "1"));
  ASSERT_OK(database_->rollback());
  EXPECT_EQ(get("a"), "-");
  ASSERT_OK(database_->set("a", "2"));
  EXPECT_EQ(get("a"), "2");
}

TEST_F(Transactions, AThreadHasOneBoundTransactionAtMost) {
  EXPECT_CODE(database_->commit(), kInvalidArgument);
  EXPECT_CODE(database_->rollback(), kInvalidArgument);
  ASSERT_OK(database_->begin_transaction());
  EXPECT_CODE(database_->begin_transaction(), kInvalidArgument);
  std::thread([&] {
    EXPECT_CODE(database_->commit(), kInvalidArgument);
    EXPECT_OK(database_->begin_transaction());
    EXPECT_OK(database_->set("other", "1"));
    EXPECT_OK(database_->commit());
  }).join();
  ASSERT_OK(database_->commit());
  EXPECT_CODE(database_->commit(), kInvalidArgument);
  EXPECT_EQ(get("other"), "1");
}

TEST_F(Transactions, AConflictEndsTheBoundTransaction) {
  ASSERT_OK(database_->begin_transaction());
  EXPECT_EQ(get("a"), "-");
  ASSERT_OK(database_->set("b", "1"));
  std::thread([&] { EXPECT_OK(database_->set("a", "1")); }).join();
  EXPECT_CODE(database_->commit(), kConflict);
  ASSERT_OK(database_->begin_transaction({.read_only = true}));
  EXPECT_EQ(get("b"), "-");
  EXPECT_CODE(database_->set("b", "1"), kInvalidArgument);
  ASSERT_OK(database_->commit());
}

// --- transact() ----------------------------------------------------------------------------------

TEST_F(Transactions, TransactRunsAgainAfterAConflict) {
  ASSERT_OK(database_->set("n", "1"));
  int runs = 0;
  const auto result = database_->transact([&](Transaction& tx) -> Result<int64_t> {
    const auto n = tx.increment("n");
    if (++runs <= 3) EXPECT_OK(database_->outside([&] { return database_->increment("n", 10); }));
    return n;
  });
  EXPECT_EQ(runs, 4);
  EXPECT_EQ(result.value_or(0), 32);
  EXPECT_EQ(get("n"), "32");
}

TEST_F(Transactions, TransactGivesUpAfterAHundredConflicts) {
  int runs = 0;
  const Status status = database_->transact([&](Transaction& tx) {
    ++runs;
    const Status read = tx.increment("n").status();
    EXPECT_OK(database_->outside([&] { return database_->increment("n"); }));
    return read;
  });
  EXPECT_CODE(status, kConflict);
  EXPECT_EQ(runs, 101);
  EXPECT_EQ(get("n"), "101");
}

TEST_F(Transactions, TransactLeavesTheEndToABodyThatSeesToItItself) {
  int runs = 0;
  EXPECT_OK(database_->transact([&](Transaction& tx) -> Status {
    const Status added = tx.increment("n").status();
    if (++runs == 1) EXPECT_OK(database_->outside([&] { return database_->increment("n", 10); }));
    return added.ok() ? tx.commit() : added;
  }));
  EXPECT_EQ(runs, 2) << "its conflict, too, is a reason to run it again";
  EXPECT_EQ(get("n"), "11");
  const auto result = database_->transact([](Transaction& tx) -> Result<int64_t> {
    const auto sum = tx.increment("n");
    tx.rollback();
    return sum;
  });
  EXPECT_EQ(result.value_or(0), 12);
  EXPECT_EQ(get("n"), "11");
}

TEST_F(Transactions, TransactRollsBackWhenItsBodyFails) {
  int runs = 0;
  const Status status = database_->transact([&](Transaction& tx) {
    ++runs;
    EXPECT_OK(tx.set("a", "1"));
    return Status::not_found("nothing here");
  });
  EXPECT_CODE(status, kNotFound);
  EXPECT_EQ(runs, 1);
  EXPECT_EQ(get("a"), "-");
  EXPECT_EQ(database_->statistics().open_transactions, 0u);
}

// --- Durability ----------------------------------------------------------------------------------

TEST_F(Transactions, ACommitToDiskSurvivesPowerLossAndAnOpenTransactionDoesNot) {
  TransactionOptions options;
  options.durability = Durability::kDisk;
  Transaction done = database_->begin(options);
  ASSERT_OK(done.set("a", "1"));
  ASSERT_OK(done.set("b", "1"));
  ASSERT_OK(done.commit());
  {
    Transaction open_one = database_->begin(options);
    ASSERT_OK(open_one.set("a", "2"));
  }
  cut_power();
  EXPECT_EQ(get("a"), "1");
  EXPECT_EQ(get("b"), "1");
}

TEST_F(Transactions, AReadOnlyDatabaseReadsInTransactionsAndRefusesTheirCommits) {
  ASSERT_OK(database_->set("a", "1"));
  database_.reset();
  Options options;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.env = env_.get();
  options.read_only = true;
  auto opened = Database::open("/db", options);
  ASSERT_OK(opened);
  Transaction tx = (*opened)->begin();
  EXPECT_EQ(tx.get("a").value_or("-"), "1");
  ASSERT_OK(tx.set("a", "2"));
  EXPECT_CODE(tx.commit(), kReadOnly);
}

TEST_F(Transactions, StatisticsNameOwnersAndCountConflicts) {
  TransactionOptions options;
  options.owner = "import";
  Transaction tx = database_->begin(options);
  EXPECT_CODE(tx.get("a"), kNotFound);
  ASSERT_OK(tx.set("b", "1"));
  ASSERT_OK(database_->set("a", "1"));
  Statistics statistics = database_->statistics();
  ASSERT_EQ(statistics.transactions.size(), 1u);
  EXPECT_EQ(statistics.transactions[0].owner, "import");
  EXPECT_NE(statistics.to_json().find("import"), std::string::npos);
  EXPECT_CODE(tx.commit(), kConflict);
  statistics = database_->statistics();
  EXPECT_EQ(statistics.transaction_conflicts, 1u);
  EXPECT_TRUE(statistics.transactions.empty());
}

TEST_F(Transactions, OwnersOfAnyBytesAreShownAsJson) {
  const Transaction import = database_->begin({.owner = "Zo\xc3\xab's import"});
  const Transaction bytes = database_->begin({.owner = "\xff\\"});
  const auto json = nlohmann::json::parse(database_->statistics().to_json(), nullptr, false);
  ASSERT_FALSE(json.is_discarded());
  EXPECT_EQ(json["transactions"][0]["owner"], "Zo\xc3\xab's import");
  EXPECT_EQ(json["transactions"][1]["owner"], "\\xff\\\\");
}

TEST_F(Transactions, NobodyWaitsForOneThatHasEndedWithoutWriting) {
  int attempts = 0;
  EXPECT_CODE(database_->transact([&](Transaction&) {
    return ++attempts < 14 ? Status::conflict("not yet") : Status::aborted("enough");
  }),
              kAborted);
  const uint64_t before = env_->monotonic_ns();
  std::thread([&] { EXPECT_OK(database_->set("a", "1")); }).join();
  EXPECT_LT(env_->monotonic_ns() - before, 1'000'000u);  // of the simulator
}

class BesideWriters : public testing::Test {
 protected:
  void SetUp() override {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    auto opened = Database::open(folder_ / "db", options);
    ASSERT_OK(opened);
    database_ = std::move(*opened);
    ASSERT_OK(database_->set("k", "0"));
  }
  // Sets k to 1, 2, 3, … without a pause until `body` has ended.
  template <typename Body>
  void beside_writer(Durability durability, const Body& body) {
    std::atomic<bool> ended{false};
    std::thread writer([&] {
      for (uint64_t number = 1; !ended.load(); ++number) {
        const Status set = database_->set("k", std::to_string(number), {.durability = durability});
        if (!set.ok()) return;
      }
    });
    body();
    ended = true;
    writer.join();
  }

  TemporaryFolder folder_;
  std::unique_ptr<Database> database_;
};

TEST_F(BesideWriters, TransactionsOfTheSameKeyHaveTheirTurn) {
  for (const Durability durability : {Durability::kDisk, Durability::kProcess}) {
    beside_writer(durability, [&] {
      for (int i = 0; i < 10; ++i) {
        EXPECT_OK(database_->transact([](Transaction& tx) -> Status {
          const auto value = tx.get("k");
          return value.ok() ? tx.set("k", *value) : value.status();
        }));
        EXPECT_OK(database_->persist("k"));
      }
    });
  }
}

// As one that changes all documents that match a filter does.
TEST_F(BesideWriters, ATransactionThatTakesLongHasItsTurn) {
  beside_writer(Durability::kProcess, [&] {
    EXPECT_OK(database_->transact([](Transaction& tx) -> Status {
      const auto value = tx.get("k");
      std::this_thread::sleep_for(std::chrono::milliseconds(40));
      return value.ok() ? tx.set("k", *value) : value.status();
    }));
  });
}

// [ENG-8]
TEST_F(BesideWriters, WhatARefusalKnowsOfCanBeRead) {
  beside_writer(Durability::kDisk, [&] {
    int refused = 0;
    for (int i = 0; i < 20'000 && refused < 50; ++i) {
      const std::string seen = database_->get("k").value();
      const auto stored = database_->compare_and_set("k", seen, seen);
      ASSERT_OK(stored);
      if (*stored) continue;
      ++refused;
      EXPECT_GT(std::stoull(database_->get("k").value()), std::stoull(seen));
    }
    EXPECT_GT(refused, 0);
  });
}

TEST_F(BesideWriters, ATransactionThatIsRunAgainOnAReadOnlyDatabaseEnds) {
  Options options;
  options.read_only = true;
  const auto reader = Database::open(folder_ / "db", options).value();
  int attempts = 0;
  EXPECT_CODE(reader->transact([&](Transaction&) {
    return ++attempts < 7 ? Status::conflict("not yet") : Status::aborted("enough");
  }),
              kAborted);
}

// Threads' numbers are given again.
TEST_F(BesideWriters, AThreadThatEndsLeavesItsTransactionToNobody) {
  for (int i = 0; i < 5; ++i) {
    std::thread([&] {
      EXPECT_OK(database_->begin_transaction());
      EXPECT_OK(database_->set("forgotten", "1"));
    }).join();
    const std::string key = "of thread " + std::to_string(i);
    std::thread([&] { EXPECT_OK(database_->set(key, "1")); }).join();
    EXPECT_OK(database_->get(key));
  }
  EXPECT_CODE(database_->get("forgotten"), kNotFound);
}

}  // namespace
}  // namespace ashlar::transactions_test
