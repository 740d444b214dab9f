// Ranges, transactions and the like that outlive their Database, are copied, or are moved from.
// With ASHLAR_TARGET they run on that URL; bindings/python/tests/test_cpp.py sets it.
#include <gtest/gtest.h>

#include <cstdlib>
#include <memory>
#include <mutex>
#include <ranges>
#include <string>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "support/temporary_folder.h"

namespace ashlar::lifetimes_test {
namespace {

constexpr int kCats = 3000;
enum class Role { kExclusive, kHolder, kGuest };

class Lifetimes : public testing::TestWithParam<Role> {
 protected:
  void SetUp() override {
    if (GetParam() == Role::kGuest) holder = Database::connect(target).value();
    db = reach().value();
    Batch batch;
    batch.del_range("", "");
    for (int number = 0; number < kCats; ++number)
      batch.set("cat:" + std::to_string(number), R"({"age": )" + std::to_string(number) + "}");
    batch.set("large", std::string(5000, 'x'));
    ASSERT_TRUE(db->write(batch).ok());
  }
  Result<std::unique_ptr<Database>> reach() {
    const Options options{.logger = [this](LogLevel level, std::string_view message) {
      const std::lock_guard lock(mutex);
      if (level == LogLevel::kWarning) warnings.emplace_back(message);
    }};
    return GetParam() == Role::kExclusive ? Database::open(target, options)
                                          : Database::connect(target, {.database = options});
  }
  bool holds_folder() const { return GetParam() != Role::kGuest; }
  // A query that fails after some of its rows.
  DocumentRange failing_query() const {
    return db->find("cat:", "age >= 0", {.progress = [](uint64_t seen) { return seen < 1000; }});
  }

  TemporaryFolder folder;
  const char* const given = std::getenv("ASHLAR_TARGET");
  const std::string target = given != nullptr ? given : folder / "db";
  std::mutex mutex;
  std::vector<std::string> warnings;
  std::unique_ptr<Database> holder, db;
};

TEST_P(Lifetimes, EachObjectKeepsTheDatabaseOpen) {
  const auto outlives = [&](const auto& make, const auto& use) {
    {
      auto object = make();
      EXPECT_TRUE(Database::close(std::move(db)).ok());
      EXPECT_EQ(std::exchange(warnings, {}).size(), holds_folder() ? 1U : 0U);
      std::thread([&] { use(std::move(object)); }).join();
    }
    db = reach().value();
  };
  const auto has_all = [](auto&& given_range) {
    const auto range = std::forward<decltype(given_range)>(given_range);  // ends on this thread
    EXPECT_EQ(std::ranges::distance(range), kCats);
    EXPECT_TRUE(range.status().ok()) << range.status();
  };
  outlives([&] { return db->prefix("cat:"); }, has_all);
  outlives([&] { return db->keys("cat:"); }, has_all);
  outlives([&] { return db->find("cat:", "age >= 0", {.sort = {"age"}}); }, has_all);
  outlives([&] { return db->distinct("cat:", "age"); }, has_all);
  outlives([&] { return db->begin(); },
           [&](Transaction tx) {
             has_all(tx.find("cat:", ""));
             EXPECT_EQ(tx.count_where("cat:", R"(age = "7")").value(), 0U);
             EXPECT_TRUE(tx.set("late", "1").ok() && tx.commit().ok());
           });
  warnings.clear();
  EXPECT_EQ(db->get("late").value(), "1");
  outlives(
      [&] {
        ChangeFeed feed = db->changes().value();
        EXPECT_TRUE(db->del("late").ok());
        return feed;
      },
      [](ChangeFeed feed) { EXPECT_EQ(feed.next().value().changes.at(0).key, "late"); });

  const PinnedValue pinned = db->get_pinned("large").value();
  db.reset();
  EXPECT_EQ(pinned.view(), std::string(5000, 'x'));
}

TEST_P(Lifetimes, WhatHasEndedDoesNotKeepItOpen) {
  Transaction committed = db->begin(), rolled_back = db->begin();
  ASSERT_TRUE(committed.set("k", "1").ok() && committed.commit().ok());
  rolled_back.rollback();
  const DocumentRange failed = db->find("cat:", "age >");
  EntryRange moved = db->prefix("cat:");
  EXPECT_EQ(EntryRange(std::move(moved)).to_vector().size(), std::size_t{kCats});
  const Snapshot snapshot = db->snapshot();
  ASSERT_TRUE(db->begin_transaction().ok());
  db.reset();

  db = reach().value();
  EXPECT_FALSE(failed.status().ok());
  EXPECT_EQ(db->get("k", {.snapshot = &snapshot}).status().code(), StatusCode::kInvalidArgument);
  Batch batch;
  batch.set("k", "2", std::chrono::hours(1));
  for (const Status& status :
       {committed.set("k", "2", std::chrono::hours(1)), committed.get("k").status(),
        committed.increment("n").status(), committed.write(batch), committed.del_range("a", "b"),
        committed.update("k", Update().unset("a")), committed.prefix("cat:*").status(),
        committed.delete_where("cat:", R"(age > "7")").status(), committed.savepoint("s"),
        committed.get_collection("k").status(), rolled_back.commit()})
    EXPECT_EQ(status.code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(warnings, std::vector<std::string>());
}

TEST_P(Lifetimes, ARangeOutlivesItsSnapshotAndItsTransaction) {
  auto snapshot = std::make_unique<Snapshot>(db->snapshot());
  const DocumentRange found = db->find("cat:", "", {.snapshot = snapshot.get()});
  const KeyRange keys = db->keys("cat:", {.snapshot = snapshot.get()});
  snapshot.reset();
  const DocumentRange in_transaction = db->begin().find("cat:", "");
  ASSERT_TRUE(db->del_range("", "").ok());
  db.reset();
  EXPECT_EQ(std::ranges::distance(found), kCats) << found.status();
  EXPECT_EQ(std::ranges::distance(keys), kCats) << keys.status();
  EXPECT_TRUE(std::ranges::distance(in_transaction) == kCats || !in_transaction.status().ok());
}

// NOLINTBEGIN(bugprone-use-after-move)
TEST_P(Lifetimes, AViewLeavesItsErrorInTheRange) {
  const EntryRange cats = db->prefix("cat:");
  EXPECT_EQ(std::ranges::distance(cats | std::views::take(2)), 2);
  EXPECT_EQ(std::ranges::distance(cats), kCats - 2);

  DocumentRange refused = db->find("cat:", "age >");
  EXPECT_EQ(std::ranges::distance(std::move(refused) | std::views::take(2)), 0);
  EXPECT_EQ(refused.status().code(), StatusCode::kInvalidArgument);
  if (GetParam() == Role::kGuest) return;  // its query runs ahead of `progress`

  DocumentRange named = failing_query(), moved = failing_query();
  ASSERT_TRUE(moved.status().ok());
  EXPECT_LT(std::ranges::distance(named | std::views::drop(1)), kCats - 1);
  EXPECT_LT(std::ranges::distance(std::move(moved) | std::views::drop(1)), kCats - 1);
  EXPECT_EQ(named.status().code(), StatusCode::kAborted);
  EXPECT_EQ(moved.status().code(), StatusCode::kAborted);
  EXPECT_EQ(warnings, std::vector<std::string>());

  {
    DocumentRange unread = failing_query();
    EXPECT_LT(std::ranges::distance(std::move(unread) | std::views::drop(1)), kCats - 1);
  }
  EXPECT_EQ(warnings.size(), 1U);
}

TEST_P(Lifetimes, AMovedTransactionRefusesCalls) {
  Transaction moved = db->begin();
  const Transaction heir = std::move(moved);
  EXPECT_EQ(moved.set("k", "1").code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(moved.find("", "").status().code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(moved.commit().code(), StatusCode::kInvalidArgument);
  EXPECT_TRUE(heir.is_open());
}
// NOLINTEND(bugprone-use-after-move)

INSTANTIATE_TEST_SUITE_P(Each, Lifetimes,
                         testing::Values(Role::kExclusive, Role::kHolder, Role::kGuest));

}  // namespace
}  // namespace ashlar::lifetimes_test
