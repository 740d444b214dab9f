// What queries take beside what they find, told by the memory that they ask for: it is the same on
// every machine.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/replaced_new.h"

namespace {

thread_local std::size_t bytes_asked_for = 0;

}  // namespace

bool may_allocate(std::size_t bytes) {
  bytes_asked_for += bytes;
  return true;
}

namespace ashlar {
namespace {

class QueryEffort : public testing::Test {
 protected:
  QueryEffort() {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    database_ = Database::open("/db", options).value();
    for (int number = 0; number < 500; ++number) {
      EXPECT_OK(database_->set("d:" + std::to_string(1000 + number),
                               "{\"id\":" + std::to_string(number) + ",\"kind\":3}"));
    }
    EXPECT_OK(database_->create_index("by_id", {.fields = {"id"}}));
  }

  // Of a query that finds `found`.
  std::size_t bytes_for(const std::string& filter, uint64_t found) {
    const std::size_t before = bytes_asked_for;
    EXPECT_EQ(database_->count_where("d:", filter).value(), found);
    return bytes_asked_for - before;
  }

  static std::string list(int count) {
    std::string text = "(0";
    for (int number = 1; number < count; ++number) text += ", " + std::to_string(number);
    return text + ")";
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
};

TEST_F(QueryEffort, AnIndexWhoseConditionIsAboutOtherFieldsCostsLittle) {
  const std::size_t alone = bytes_for("id = 7", 1);
  ASSERT_OK(
      database_->create_index("some", {.fields = {"kind"}, .where = "kind in " + list(2000)}));
  EXPECT_LT(bytes_for("id = 7", 1), 2 * alone);
  EXPECT_EQ(database_->count_where("d:", "kind = 3", {.plan = "index some"}).value(), 500u);
  EXPECT_FALSE(database_->count_where("d:", "kind = 2000", {.plan = "index some"}).ok());
}

TEST_F(QueryEffort, ALongValueIsNotCopiedForEachOfAList) {
  const std::string long_text = '"' + std::string(50'000, 'x') + '"';
  ASSERT_OK(database_->set("d:long", "{\"id\":7,\"name\":" + long_text + "}"));
  ASSERT_OK(database_->create_index("name_first", {.fields = {"name", "id"}}));
  ASSERT_OK(database_->create_index("name_last", {.fields = {"id", "name"}}));
  EXPECT_LT(bytes_for("name = " + long_text + " and id in " + list(2000), 1), 20u << 20);
}

TEST_F(QueryEffort, EntriesThatNoCommitTakesAreNotMade) {
  ASSERT_OK(database_->create_index("both", {.fields = {"name", "tags"}}));
  std::string tags = list(5000);
  tags.front() = '[';
  tags.back() = ']';
  const std::string json = "{\"name\":\"" + std::string(50'000, 'x') + "\",\"tags\":" + tags + "}";
  const std::size_t before = bytes_asked_for;
  EXPECT_CODE(database_->set("d:large", json), kTooLarge);
  EXPECT_LT(bytes_asked_for - before, 20u << 20);
}

}  // namespace
}  // namespace ashlar
