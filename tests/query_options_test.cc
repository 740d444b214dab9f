// Signs and keys in sorts, lists of fields, windows of groups, the fields in an explanation, and
// JSON that is too deep.
#include <gmock/gmock.h>

#include <algorithm>
#include <string>

#include "api/database_internals.h"
#include "filter/path_text.h"
#include "index/index_catalogue.h"
#include "query/query_spec.h"
#include "support/simulated_database.h"

namespace ashlar::query_options_test {
namespace {

using testing::EndsWith;
using testing::HasSubstr;

class QueryOptionsTest : public SimulatedDatabaseTest {
 protected:
  // The keys u:1000 and on, whose `age` is the last digit.
  void add_users(int users) {
    for (int number = 0; number < users; ++number) {
      ASSERT_OK(db_->set("u:" + std::to_string(1000 + number),
                         R"({"age":)" + std::to_string(number % 10) + R"(,"-age":)" +
                             std::to_string(number) + "}"));
    }
  }

  Texts paged_keys(std::string_view filter, QueryOptions options) {
    options.limit = 3;
    for (Texts keys;;) {
      const DocumentRange page = db_->find("u:", filter, options);
      const Texts found = keys_in(page);
      if (found.empty()) return keys;
      keys.insert(keys.end(), found.begin(), found.end());
      options.after = page.resume_token();
    }
  }

  std::string explained(std::string_view filter, const QueryOptions& options = {}) {
    return db_->explain("u:", filter, options).value().text;
  }
};

TEST_F(QueryOptionsTest, AnEmptyListOfFieldsDiffersFromNone) {
  ASSERT_OK(db_->set("k", R"({"a":1,"b":2})"));
  QueryOptions options;
  options.fields.emplace_back("a");
  EXPECT_EQ(documents_in(db_->find("", "", options)), Texts{R"({"a":1})"});
  options.fields = Texts();
  EXPECT_EQ(documents_in(db_->find("", "", options)), Texts{"{}"});
  options.fields.clear();
  EXPECT_EQ(documents_in(db_->find("", "", options)), Texts{R"({"a":1,"b":2})"});
  ASSERT_OK(db_->set("l", "[1,{}]"));
  EXPECT_EQ(documents_in(db_->find("", "", {.fields = {}})), (Texts{"{}", "{}"}));
}

TEST_F(QueryOptionsTest, ASignGivesTheDirection) {
  add_users(12);
  const auto first = [&](const SortField& field) {
    return db_->find_one("u:", "", {.sort = {field}}).value().key;
  };
  EXPECT_EQ(first("-age"), "u:1009");
  EXPECT_EQ(first("+age"), "u:1000");
  EXPECT_EQ(first("-$['-age']"), "u:1011");
  for (const SortField& field : {descending("-age"), descending("+age"), SortField("--age")}) {
    EXPECT_THAT(db_->find("", "", {.sort = {field}}).status().message(), HasSubstr("two direc"));
    EXPECT_CODE(db_->create_index("i", {.fields = {field}}), kInvalidArgument);
  }
  ASSERT_OK(db_->create_index("i", {.fields = {"-age"}}));
  EXPECT_EQ(db_->indexes().value().front().options.fields.front(), descending("age"));
  EXPECT_OK(db_->create_index("i", {.fields = {"-age"}, .exist_ok = true}));
}

TEST_F(QueryOptionsTest, AStoredIndexKeepsASignAsPartOfItsName) {
  add_users(3);
  ASSERT_OK(DatabaseInternals::indexes(*db_).create("old", {.fields = {"-age"}}));
  kill_and_reopen();
  ASSERT_OK(db_->rebuild_index("old"));
  EXPECT_EQ(keys_in(db_->find("", "$['-age'] = 2", {.plan = "index old"})), Texts{"u:1002"});
  std::vector<IndexField> fields = db_->indexes().value().front().options.fields;
  quote_signs(&fields);
  EXPECT_EQ(fields.front(), IndexField("$['-age']"));
}

TEST_F(QueryOptionsTest, TheKeySortsAtAnyPlaceUnderEveryPlan) {
  add_users(40);
  ASSERT_OK(db_->create_index("age", {.fields = {"age"}}));
  const Texts ascending = keys_in(db_->find("u:", "age > 2", {.plan = "scan"}));
  const Texts reversed(ascending.rbegin(), ascending.rend());
  const auto by_age = [](Texts keys) {
    std::ranges::stable_sort(keys, {}, [](const std::string& key) { return key.back(); });
    return keys;
  };
  for (const char* const plan : {"scan", "index age"}) {
    EXPECT_EQ(paged_keys("age > 2", {.sort = {"$key"}, .plan = plan}), ascending);
    EXPECT_EQ(paged_keys("age > 2", {.sort = {"$key", "-age"}, .plan = plan}), ascending);
    EXPECT_EQ(paged_keys("age > 2", {.sort = {"-$key", "age"}, .plan = plan}), reversed);
    EXPECT_EQ(paged_keys("age > 2", {.sort = {"age", "$key"}, .plan = plan}), by_age(ascending));
    EXPECT_EQ(paged_keys("age > 2", {.sort = {"age", "-$key"}, .plan = plan}), by_age(reversed));
  }
  EXPECT_THAT(explained("", {.sort = {"-$key"}, .limit = 2}), HasSubstr(" 2 documents read"));
  ASSERT_OK(db_->set("u:9", "{}"));
  EXPECT_EQ(paged_keys("", {.sort = {"$key"}, .collation = "en-u-kn"}).front(), "u:9");
}

TEST_F(QueryOptionsTest, TheGuardOfASortIsNoPath) {
  EXPECT_FALSE(parse_field(kSortGuard).ok());
  EXPECT_FALSE(lacks_sort_guard({.sort = {descending("age"), "$key"}}));
  EXPECT_TRUE(lacks_sort_guard({.sort = {"$key", "age"}}));
  EXPECT_TRUE(lacks_sort_guard({.sort = {descending("$key")}}));
}

TEST_F(QueryOptionsTest, AWindowCutsResults) {
  add_users(23);
  const Grouping by_age{{"age"}, {count(), maximum("$['-age']", "last")}};
  EXPECT_EQ(
      values_in(db_->group("u:", by_age, "", {.sort = {"count", "-last"}, .limit = 2, .skip = 6})),
      (Texts{R"({"age":3,"count":2,"last":13})", R"({"age":2,"count":3,"last":22})"}));
  EXPECT_THAT(db_->group("u:", by_age, "", {.sort = {"name"}}).status().message(),
              EndsWith("age, count, last"));
  ASSERT_OK(db_->create_index("age", {.prefix = "u:", .fields = {"age"}}));
  for (const char* const plan : {"scan", "index age"}) {
    EXPECT_EQ(values_in(db_->distinct("u:", "age", "", {.limit = 2, .skip = 7, .plan = plan})),
              (Texts{"7", "8"}));
    EXPECT_EQ(values_in(db_->distinct("u:", "age", "", {.limit = 0, .plan = plan})), Texts{});
    EXPECT_EQ(values_in(db_->distinct("u:", "age", "", {.skip = 11, .plan = plan})), Texts{});
  }
}

TEST_F(QueryOptionsTest, AnExplanationCountsFieldsByType) {
  add_users(2);
  ASSERT_OK(db_->set("u:x", R"({"age":"3","items":[{"sku":1},{"sku":2},"a"]})"));
  EXPECT_THAT(
      explained(R"(agee = 1 or any items (sku = "1") or $key = "u")", {.sort = {"-age", "$key"}}),
      EndsWith("fields of the 3 documents examined:\n"
               "  agee -- in none\n"
               "  items -- in 1: 1 array of object, 1 array of string\n"
               "  items.sku -- in 1: 1 number\n"
               "  age -- in 3: 2 number, 1 string\n"));
}

TEST_F(QueryOptionsTest, AnExplanationSamplesWhenAnIndexFindsNothing) {
  add_users(1100);
  ASSERT_OK(db_->create_index("age", {.fields = {"age"}}));
  const Explanation nothing = db_->explain("u:", R"(age = "2")").value();
  EXPECT_THAT(nothing.text, EndsWith("fields of the first 1000 documents under the prefix:\n"
                                     "  age -- in 1000: 1000 number\n"));
  EXPECT_THAT(nothing.json,
              EndsWith(R"("documents_examined":1000,"documents_sampled":1000,"fields":)"
                       R"({"age":{"documents":1000,"types":{"number":1000}}}})"));
  EXPECT_THAT(explained("age = 2", {.plan = "index age"}), HasSubstr("the 110 documents examined"));
}

std::string too_deep() {
  return R"({"age":1,"a":)" + std::string(256, '[') + std::string(256, ']') + "}";
}

TEST_F(QueryOptionsTest, JsonThatIsTooDeepIsNeverSkipped) {
  ASSERT_OK(db_->set("u:text", std::string(1000, '[')));
  EXPECT_EQ(db_->count_where("u:", "").value(), 0U);
  ASSERT_OK(db_->set("u:deep", too_deep()));
  EXPECT_THAT(db_->count_where("u:", "age = 1").status().message(), HasSubstr("'u:deep'"));
  EXPECT_CODE(db_->delete_where("u:", "age = 1"), kTooLarge);
  const IndexOptions unique{.prefix = "u:", .fields = {"age"}, .unique = true, .exist_ok = true};
  EXPECT_CODE(db_->create_index("age", unique), kTooLarge);
  EXPECT_CODE(db_->create_index("age", unique), kTooLarge);
  ASSERT_OK(db_->del("u:deep"));
  ASSERT_OK(db_->create_index("age", unique));
  EXPECT_CODE(db_->set("u:deep", too_deep()), kTooLarge);
  Batch batch;
  batch.set("u:deep", too_deep());
  EXPECT_CODE(db_->write(batch), kTooLarge);
  EXPECT_CODE(db_->transact([](Transaction& tx) { return tx.set("u:deep", too_deep()); }),
              kTooLarge);
  EXPECT_EQ(db_->count("u:").value(), 1U);
}

// A build that is resumed gives the state that release 0.6.0 could leave.
TEST_F(QueryOptionsTest, StoredJsonThatIsTooDeepStaysUsable) {
  for (const char* const key : {"u:a", "u:b", "u:c"}) ASSERT_OK(db_->set(key, too_deep()));
  ASSERT_OK(db_->create_index("age", {.fields = {"age"}, .wait = false}));
  kill_and_reopen();
  ASSERT_OK(db_->rebuild_index("age"));
  EXPECT_EQ(db_->get("u:a").value(), too_deep());
  EXPECT_OK(db_->expire("u:a", std::chrono::system_clock::now() + std::chrono::years(50)));
  EXPECT_OK(db_->set("u:b", R"({"age":1})"));
  EXPECT_OK(db_->del("u:c"));
  EXPECT_EQ(keys_in(db_->find("", "age = 1", {.plan = "index age"})), Texts{"u:b"});
  expect_verified();
}

}  // namespace
}  // namespace ashlar::query_options_test
