// The library reads a string that the server has split into chunks like any other value.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "ashlar/changes.h"
#include "ashlar/repair.h"
#include "base/try.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "txn/transaction_state.h"
#include "types/string_value.h"

namespace ashlar::redis::chunked_strings_test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Entries = std::vector<std::pair<std::string, std::string>>;

constexpr std::size_t kBudget = std::size_t{64} << 20;
constexpr uint64_t kFirstId = 7;
constexpr uint64_t kDigitAt = 5;

std::string document(char digit) {
  return std::string(R"({"n":)") + digit + R"(,"text":")" + std::string(40'000, 'x') + R"("})";
}

Entries entries_of(const EntryRange& range) {
  Entries entries;
  for (const auto& [key, value] : range) entries.emplace_back(key, value);
  EXPECT_OK(range.status());
  return entries;
}

class ChunkedStringsTest : public testing::Test {
 protected:
  void SetUp() override {
    db_ = open();
    write("b", 0, document('1'));
    ASSERT_OK(db_->set("a", "first"));
    ASSERT_OK(db_->set("c", "last"));
  }

  std::unique_ptr<Database> open(bool read_only = false) {
    return Database::open(folder_, {.memory_budget = kBudget, .read_only = read_only, .env = &env_})
        .value();
  }
  void change(const std::function<Status(Store&)>& use) {
    TransactionState transaction(DatabaseInternals::engine(*db_), {},
                                 &DatabaseInternals::indexes(*db_));
    Store store(transaction, ids_);
    ASSERT_OK(use(store));
    ASSERT_OK(transaction.commit());
  }
  void write(std::string_view name, uint64_t offset, std::string_view bytes) {
    change([&](Store& store) -> Status {
      ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(store, {0, name}));
      ASHLAR_TRY(string.write(offset, bytes));
      ASHLAR_TRY(string.save());
      Object object;
      ASHLAR_TRY(store.describe({0, name}, &object));
      EXPECT_TRUE(object.is_chunked);
      return {};
    });
  }
  std::vector<std::string> problems() { return db_->verify().value().problems; }

  SimEnv env_{1};
  std::string folder_ = "/db";
  CollectionIds ids_{kFirstId};
  std::unique_ptr<Database> db_;
};

TEST_F(ChunkedStringsTest, GetsAndRangesGiveTheWholeValueOfTheirMoment) {
  const Snapshot before = db_->snapshot();
  write("b", kDigitAt, "2");
  for (const bool is_compacted : {false, true}) {
    if (is_compacted) ASSERT_OK(db_->compact());
    EXPECT_EQ(db_->get("b").value(), document('2'));
    EXPECT_EQ(db_->get("b", {.snapshot = &before}).value(), document('1'));
    EXPECT_EQ(db_->get_pinned("b").value().view(), document('2'));
    EXPECT_THAT(db_->get_many({"b", "c"}).value(), ElementsAre(document('2'), "last"));
    EXPECT_EQ(entries_of(db_->prefix("")),
              (Entries{{"a", "first"}, {"b", document('2')}, {"c", "last"}}));
    EXPECT_EQ(entries_of(db_->prefix("", {.reverse = true, .snapshot = &before})),
              (Entries{{"c", "last"}, {"b", document('1')}, {"a", "first"}}));
    EXPECT_EQ(db_->count("").value(), 3U);
  }
}

TEST_F(ChunkedStringsTest, ATransactionReadsItAfterChangingItsExpiry) {
  ASSERT_OK(db_->transact([&](Transaction& transaction) -> Status {
    ASHLAR_TRY(transaction.expire("b", std::chrono::system_clock::time_point(1'000'000h)));
    EXPECT_EQ(transaction.get("b").value(), document('1'));
    EXPECT_THAT(transaction.get_many({"b"}).value(), ElementsAre(document('1')));
    EXPECT_EQ(entries_of(transaction.prefix("b")), (Entries{{"b", document('1')}}));
    return {};
  }));
  EXPECT_EQ(db_->expires_at_ms("b").value(), uint64_t{3'600'000'000'000});
  EXPECT_EQ(db_->get("b").value(), document('1'));
}

TEST_F(ChunkedStringsTest, EveryWriteOfTheLibraryRemovesItsIndexEntries) {
  ASSERT_OK(db_->create_index("n", {.prefix = "b", .fields = {{"n"}}}));
  for (const char* name : {"b1", "b2", "b3", "b4"}) write(name, 0, document(name[1]));
  EXPECT_EQ(db_->count_where("b", "n > 0").value(), 5U);
  ASSERT_OK(db_->set("b1", "{}"));
  Batch batch;
  batch.del("b2");
  ASSERT_OK(db_->write(batch));
  ASSERT_OK(db_->transact([](Transaction& transaction) { return transaction.del("b3"); }));
  ASSERT_OK(db_->del_range("b4", "b5"));
  EXPECT_EQ(db_->count_where("b", "n > 0").value(), 1U);
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(ChunkedStringsTest, AFeedOfAReadOnlyDatabaseHasTheValueOfEachCommit) {
  const std::unique_ptr<Database> reader = open(true);
  ChangeFeed feed = reader->changes({}).value();
  for (const char* digit : {"2", "3", "4"}) write("b", kDigitAt, digit);
  ASSERT_OK(db_->sync());
  for (const char digit : {'2', '3', '4'}) {
    EXPECT_THAT(feed.next().value().changes,
                ElementsAre(Change{Change::Kind::kSet, "b", document(digit)}));
  }
}

TEST_F(ChunkedStringsTest, AFeedResumesInsideACommitThatExceedsTheMemoryBudget) {
  const std::vector<std::pair<std::string, uint64_t>> sizes{
      {"d", kBudget / 2}, {"e", kBudget + 1}, {"f", 20'000}};
  std::string token = db_->changes({}).value().token();
  change([&](Store& store) -> Status {
    for (const auto& [name, size] : sizes) {
      ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(store, {0, name}));
      ASHLAR_TRY(string.write(size - 1, "x"));
      ASHLAR_TRY(string.save());
    }
    return {};
  });
  write("e", kBudget, "y");
  std::vector<std::pair<std::string, uint64_t>> ends;
  uint64_t offset = 0;
  for (bool has_more = true; has_more;) {
    db_.reset();
    db_ = open();
    const ChangeSet part = db_->changes({.after = token}).value().next().value();
    for (const Change& each : part.changes) {
      EXPECT_EQ(each.kind, each.key == "e" ? Change::Kind::kPiece : Change::Kind::kSet);
      EXPECT_EQ(each.offset, offset);
      EXPECT_LE(each.value.size(), kBudget / 2);
      offset += each.value.size();
      if (each.value.back() == 'x') ends.emplace_back(each.key, std::exchange(offset, 0));
    }
    token = part.token;
    has_more = part.has_more;
  }
  EXPECT_EQ(ends, sizes);
}

TEST_F(ChunkedStringsTest, AFeedFailsRatherThanShowLostBytes) {
  ChangeFeed feed = db_->changes({}).value();
  write("b", kDigitAt, "2");
  ASSERT_OK(db_->del("b"));
  change([](Store& store) { return store.remove(chunk_key(kFirstId, 3)); });
  EXPECT_EQ(feed.next().status().code(), StatusCode::kNotFound);
}

TEST_F(ChunkedStringsTest, VerifyFindsALostChunkAndRepairKeepsTheRest) {
  change([](Store& store) { return store.remove(chunk_key(kFirstId, 3)); });
  EXPECT_THAT(problems(), ElementsAre(HasSubstr("key 'b': the string has 39 chunks")));
  db_.reset();
  RepairReport report;
  ASSERT_OK(repair(folder_, "/repaired", {.memory_budget = kBudget, .env = &env_}, &report));
  EXPECT_THAT(report.notes, ElementsAre(HasSubstr("zeros for lost bytes")));
  folder_ = "/repaired";
  db_ = open();
  EXPECT_THAT(problems(), IsEmpty());
  EXPECT_EQ(db_->get("b").value(), document('1').replace(3 * kStringChunkBytes, kStringChunkBytes,
                                                         kStringChunkBytes, '\0'));
}

}  // namespace
}  // namespace ashlar::redis::chunked_strings_test
