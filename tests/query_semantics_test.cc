// Paths of digits, updates and refusals through the public API, with and without indexes.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar {
namespace {

class QuerySemanticsTest : public testing::Test {
 protected:
  using Strings = std::vector<std::string>;

  QuerySemanticsTest() {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    database_ = Database::open("/db", options).value();
  }

  void set(std::string_view key, std::string_view json) { ASSERT_OK(database_->set(key, json)); }

  Strings keys(std::string_view filter, const QueryOptions& options = {}) {
    Strings found;
    const auto range = database_->find("", filter, options);
    for (const auto& entry : range) found.emplace_back(entry.key);
    EXPECT_OK(range.status());
    if (options.sort.empty()) std::sort(found.begin(), found.end());
    return found;
  }

  std::string projected(std::string_view document, const QueryOptions& options) {
    set("p", document);
    return database_->find("p", "", options).to_vector().at(0).second;
  }

  std::string updated(std::string_view document, std::string_view update) {
    set("u", document);
    EXPECT_OK(database_->update_where("u", "", update));
    return database_->get("u").value();
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
};

TEST_F(QuerySemanticsTest, DeletingWhereNotNullKeepsDocumentsWithoutTheField) {
  set("absent", "{}");
  set("null", R"({"gone":null})");
  set("set", R"({"gone":"May"})");
  EXPECT_EQ(database_->delete_where("", "gone is not null").value(), 1u);
  EXPECT_EQ(keys(""), (Strings{"absent", "null"}));
}

TEST_F(QuerySemanticsTest, DigitsNameMembersInEveryPlan) {
  set("a", R"({"hits":{"500":9}})");
  set("b", R"({"hits":{"500":2}})");
  set("c", R"({"hits":{}})");
  ASSERT_OK(database_->create_index("dots", {.fields = {"hits.500"}}));
  ASSERT_OK(database_->create_index("brackets", {.fields = {"$.hits[500]"}}));
  set("d", R"({"hits":{"500":4}})");
  for (const std::string plan : {"scan", "index dots", "index brackets"}) {
    SCOPED_TRACE(plan);
    EXPECT_EQ(keys(R"({"hits.500":{"$gt":2}})", {.plan = plan}), (Strings{"a", "d"}));
    EXPECT_EQ(keys("hits.500 is missing", {.plan = plan}), Strings{"c"});
    EXPECT_EQ(keys("", {.sort = {"hits.500"}, .plan = plan}), (Strings{"c", "b", "d", "a"}));
    EXPECT_EQ(database_->distinct("", "hits.500", "hits.500 > 0", {.plan = plan}).to_vector(),
              (Strings{"2", "4", "9"}));
    const Grouping total{.by = {}, .values = {sum("hits.500", "n")}};
    EXPECT_EQ(database_->group("", total, "", {.plan = plan}).to_vector(), Strings{R"({"n":15})"});
  }
  const auto covered =
      database_->explain("", "hits.500 = 4", {.keys_only = true, .plan = "index dots"});
  EXPECT_NE(covered.value().json.find("\"documents_read\":0"), std::string::npos);
  EXPECT_EQ(database_->verify().value().problems, Strings{});
}

TEST_F(QuerySemanticsTest, AnIndexDoesNotTakeAnEmptyArrayForNull) {
  set("empty", R"({"rows":[]})");
  set("lacking", R"({"rows":[{}]})");
  set("having", R"({"rows":[{"id":1}]})");
  ASSERT_OK(database_->create_index("all", {.fields = {"rows.id"}}));
  ASSERT_OK(database_->create_index("nulls", {.fields = {"x"}, .where = "rows.id = null"}));
  for (const std::string plan : {"", "scan", "index all"}) {
    SCOPED_TRACE(plan);
    const QueryOptions options{.keys_only = true, .plan = plan};
    EXPECT_EQ(keys("rows.id = null", options), Strings{"lacking"});
    EXPECT_EQ(keys("rows.id != null", options), (Strings{"empty", "having"}));
    EXPECT_EQ(keys("rows.id is missing", options), (Strings{"empty", "lacking"}));
  }
  EXPECT_CODE(database_->find("", "rows.id is missing", {.plan = "index nulls"}).status(),
              kInvalidArgument);
}

TEST_F(QuerySemanticsTest, ProjectionsTakeDigitsAsNames) {
  EXPECT_EQ(projected(R"({"y":{"1":1,"2":2}})", {.fields = {"y.2"}}), R"({"y":{"2":2}})");
  EXPECT_EQ(projected(R"({"y":{"1":1,"2":2}})", {.without = {"y.2"}}), R"({"y":{"1":1}})");
  EXPECT_EQ(projected(R"({"y":[{"1":1,"2":2},{}]})", {.fields = {"y.1"}}), R"({"y":[{"1":1},{}]})");
  EXPECT_EQ(projected(R"({"y":[5,6]})", {.fields = {"y.1"}}), R"({"y":[6]})");
  EXPECT_EQ(projected(R"({"y":[[{"s":1}]]})", {.without = {"y.s"}}), R"({"y":[[{}]]})");
  EXPECT_CODE(database_->find("", "", {.fields = {"y.$"}}).status(), kInvalidArgument);
}

TEST_F(QuerySemanticsTest, UpdatesTakeDigitsAsNamesOutsideArrays) {
  EXPECT_EQ(updated(R"({"y":{"1":1}})", R"({"$set":{"y.0":2}})"), R"({"y":{"1":1,"0":2}})");
  EXPECT_EQ(updated(R"({"y":{"1":1}})", R"({"$unset":{"y.1":1}})"), R"({"y":{}})");
  EXPECT_EQ(updated("{}", R"({"$inc":{"3.4":2},"$push":{"t.0":1}})"),
            R"({"3":{"4":2},"t":{"0":[1]}})");
  EXPECT_EQ(updated(R"({"y":[1]})", R"({"$set":{"y.0":2,"y.1":3}})"), R"({"y":[2,3]})");

  set("d", "{}");
  ASSERT_OK(
      database_->update("d", Update().set("y.2030", "1").increment("$.y.2030").set("7", "0")));
  EXPECT_EQ(database_->get_path("d", "y.2030").value(), "2");
  EXPECT_EQ(database_->get_path("d", "7").value(), "0");
  EXPECT_CODE(database_->get_path("d", "$.y[2030]"), kNotFound);
  EXPECT_CODE(database_->get_path("d", "$.7"), kInvalidArgument);
}

TEST_F(QuerySemanticsTest, UnsetLeavesNullAtADottedPosition) {
  EXPECT_EQ(updated(R"({"l":[4,5,6]})", R"({"$unset":{"l.0":1,"l.2":1,"l.9":1}})"),
            R"({"l":[null,5,null]})");
  EXPECT_EQ(updated(R"({"l":[4,5,6]})", R"({"$unset":{"l[0]":1}})"), R"({"l":[5,6]})");
}

TEST_F(QuerySemanticsTest, ASequenceIsAppliedInOrder) {
  EXPECT_EQ(updated(R"({"n":9})", R"({"$sequence":[{"n":1},{"$inc":{"n":2}},{"$inc":{"n":4}}]})"),
            R"({"n":7})");
}

TEST_F(QuerySemanticsTest, UnsupportedUpdatesAreRefusedAndChangeNothing) {
  const std::string document = R"({"t":[1],"rows":[{"n":1}]})";
  set("d", document);
  const std::pair<const char*, const char*> cases[] = {
      {R"({"$push":{"t":{"$each":[2]}}})", "$each is not supported"},
      {R"({"$push":{"new":{"$slice":1,"$each":[]}}})", "$slice is not supported"},
      {R"({"$set":{"a":1,"new.$.n":1}})", "positional"},
      {R"({"$unset":{"rows.$":1}})", "positional"},
      {R"({"$inc":{"rows.$[].n":1}})", "positional"},
      {R"({"$set":{"rows.$[row].n":1}})", "positional"},
      {R"({"$set":{"$inc":{"n":1}}})", "starts with $"},
      {R"({"$addToSet":{"t":2}})", "unknown operator $addToSet"},
      {R"({"stats":{"n":{"$inc":1}}})", "inside a merge patch"},
      {R"([{"$set":{"a":1}}])", "not an object"},
      {R"({"$sequence":[{"$set":{"a":1}},{"$pop":{"t":1}}]})", "unknown operator $pop"},
      {R"({"$sequence":[],"$set":{"a":1}})", "stands alone"}};
  for (const auto& [update, message] : cases) {
    const Status status = database_->update_where("", "", update).status();
    EXPECT_CODE(status, kInvalidArgument);
    EXPECT_NE(status.message().find(message), std::string::npos) << update << status.to_string();
    EXPECT_EQ(database_->get("d").value(), document);
  }
  EXPECT_CODE(database_->update_where("", "false", R"({"$inc":{"n":"1"}})"), kInvalidArgument);
}

}  // namespace
}  // namespace ashlar
