// Database::verify() finds a collection that disagrees with its head, and repair() rebuilds it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "api/database_internals.h"
#include "ashlar/repair.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "env/sim/sim_env.h"
#include "txn/transaction_state.h"
#include "types/bulk_writer.h"

namespace ashlar::redis::collection_check_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr Key kChecked{2, "k"};
constexpr uint64_t kElements = 100;
constexpr std::size_t kBudget = std::size_t{64} << 20;

class CollectionCheckTest : public testing::TestWithParam<KeyType> {
 protected:
  void SetUp() override {
    open();
    ASSERT_TRUE(fill().ok());
    ASSERT_THAT(problems(), IsEmpty());
  }

  void open() { db_ = Database::open(folder_, {.memory_budget = kBudget, .env = &env_}).value(); }

  Status fill() {
    ASHLAR_TRY_ASSIGN(BulkWriter writer, BulkWriter::open(DatabaseInternals::engine(*db_),
                                                          DatabaseInternals::indexes(*db_)));
    ASHLAR_TRY(writer.begin(kChecked, GetParam(), 0));
    for (uint64_t n = 1; n <= kElements; ++n) {
      Element element{{"element " + std::to_string(n)}, static_cast<double>(n), {n, 0}};
      if (GetParam() == KeyType::kHash || GetParam() == KeyType::kStream) {
        element.texts.emplace_back("value");
      }
      ASHLAR_TRY(writer.add(element));
    }
    ASHLAR_TRY(writer.finish({}).status());
    return writer.commit();
  }

  void change(const std::function<Status(Store&)>& write) {
    TransactionState transaction(DatabaseInternals::engine(*db_), {});
    CollectionIds ids(1);
    Store store(transaction, ids);
    ASSERT_TRUE(write(store).ok());
    ASSERT_TRUE(transaction.commit().ok());
  }
  // The stored keys of all members and items, or of those under one prefix.
  std::vector<std::string> records(std::string_view first = kMemberPrefix,
                                   std::string_view last = kItemPrefix) {
    std::vector<std::string> keys;
    change([&](Store& store) {
      for (const Entry& entry : store.range(std::string(first), end_of_prefix(last))) {
        keys.emplace_back(entry.key);
      }
      return Status();
    });
    return keys;
  }
  void lose(const std::string& stored) {
    change([&](Store& store) { return store.remove(stored); });
  }

  std::vector<std::string> problems() { return db_->verify().value().problems; }
  // Continues on a repaired copy, and returns the notes of the repair.
  std::vector<std::string> mend() {
    db_.reset();
    const std::string damaged = folder_;
    folder_ += ".repaired";
    RepairReport report;
    EXPECT_TRUE(repair(damaged, folder_, {.memory_budget = kBudget, .env = &env_}, &report).ok());
    open();
    EXPECT_THAT(problems(), IsEmpty());
    return report.notes;
  }

  SimEnv env_{1};
  std::string folder_ = "/db";
  std::unique_ptr<Database> db_;
};

TEST_P(CollectionCheckTest, ALostRecordIsFoundAndTheRestIsKept) {
  for (const bool loses_first : {true, false}) {
    ASSERT_TRUE(fill().ok());
    const std::string owner = records(kOwnerPrefix, kOwnerPrefix).back();
    std::vector<std::string> own = records();
    std::erase_if(own, [&](const std::string& stored) {
      return collection_id_of(stored) != collection_id_of(owner);
    });
    lose(loses_first ? own.front() : own.back());
    EXPECT_THAT(problems(), ElementsAre(HasSubstr("key 'k' of database 2: ")));
    // A sorted set has each member in both of its maps.
    const std::string size = GetParam() == KeyType::kSortedSet ? "100" : "99";
    EXPECT_THAT(mend(), ElementsAre(HasSubstr("rebuilt with " + size + " elements")));
  }
}

TEST_P(CollectionCheckTest, ALostOwnerRecordCostsNoElementAndLeaksNoRecord) {
  const std::size_t before = records().size();
  lose(records(kOwnerPrefix, kOwnerPrefix).front());
  EXPECT_THAT(problems(), ElementsAre(HasSubstr("owner record is missing")));
  EXPECT_THAT(mend(), ElementsAre(HasSubstr("rebuilt with 100 elements")));
  EXPECT_EQ(records().size(), before);
}

TEST_P(CollectionCheckTest, ASecondHeadWithTheSameIdGetsACopy) {
  change([](Store& store) -> Status {
    Object object;
    ASHLAR_TRY(store.load(kChecked, &object));
    return store.put({0, "old name"}, object);
  });
  EXPECT_THAT(problems(), ElementsAre("key 'old name': its owner record names another key"));
  EXPECT_THAT(mend(), ElementsAre(HasSubstr("rebuilt with 100 elements")));
}

TEST_P(CollectionCheckTest, AMalformedHeadIsDeleted) {
  change([](Store& store) {
    return store.put_head(kChecked, std::string(1, static_cast<char>(GetParam())), 0);
  });
  EXPECT_THAT(problems(), ElementsAre(HasSubstr("malformed")));
  EXPECT_THAT(mend(), ElementsAre(HasSubstr("the key was deleted")));
}

TEST_P(CollectionCheckTest, RecordsWithoutAHeadAreNoProblem) {
  change([](Store& store) { return store.put_string(kChecked, "plain"); });
  EXPECT_THAT(problems(), IsEmpty());
  EXPECT_THAT(mend(), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Types, CollectionCheckTest,
                         testing::Values(KeyType::kHash, KeyType::kList, KeyType::kSet,
                                         KeyType::kSortedSet, KeyType::kStream));

}  // namespace
}  // namespace ashlar::redis::collection_check_test
