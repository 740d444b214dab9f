// Times in unlike forms through the public API: indexes and tokens, also those of release 0.6.0.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "query/resume_token.h"
#include "support/expect.h"

namespace ashlar::times_test {
namespace {

using Strings = std::vector<std::string>;

class TimesTest : public testing::Test {
 protected:
  TimesTest() { open(); }

  void open(bool read_only = false) {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    options.read_only = read_only;
    database_.reset();
    database_ = Database::open("/db", options).value();
  }

  Status set(std::string_view key, const std::string& at) {
    return database_->set(key, R"({"at":")" + at + "\"}");
  }

  // As text they sort c, b, a.
  void set_unlike_times() {
    ASSERT_OK(set("a", "2026-05-04T09:00:00+02:00"));
    ASSERT_OK(set("b", "2026-05-04T08:00:00.000Z"));
    ASSERT_OK(set("c", "2026-05-04 08:30:00Z"));
  }

  // As release 0.6.0 makes it. It stays so until the next opening.
  void create_text_index(const IndexOptions& options) {
    catalogue().set_shards(true);
    ASSERT_OK(database_->create_index("i", options));
  }

  IndexCatalogue& catalogue() { return DatabaseInternals::indexes(*database_); }
  TimeOrder index_times() { return catalogue().shared_set()->find("i")->index->times(); }

  bool is_in_definition(std::string_view part) {
    const auto cursor =
        DatabaseInternals::engine(*database_)
            .new_cursor({.from = definition_key(0), .to = end_of_definitions()}, nullptr);
    return cursor->entry().value.contains(part);
  }

  Strings keys(std::string_view filter, const QueryOptions& options) {
    Strings found;
    const auto range = database_->find("", filter, options);
    for (const auto& entry : range) found.emplace_back(entry.key);
    EXPECT_OK(range.status());
    token_ = range.resume_token();
    return found;
  }

  bool reads_one_document(std::string_view filter, const QueryOptions& options) {
    return database_->explain("", filter, options)->text.contains(" 1 documents read");
  }

  void expect_instants() {
    for (const char* const plan : {"scan", "index i"}) {
      SCOPED_TRACE(plan);
      const QueryOptions sorted{.sort = {"at"}, .plan = plan};
      EXPECT_EQ(keys("", sorted), (Strings{"a", "b", "c"}));
      EXPECT_EQ(keys("at = '2026-05-04T07:00:00Z'", sorted), Strings{"a"});
      EXPECT_EQ(keys("at <= '2026-05-04T10:00:00+02:00'", sorted), (Strings{"a", "b"}));
      EXPECT_EQ(keys("at starts with '2026-05-04T09'", sorted), Strings{"a"});
      Strings values;
      for (const std::string_view value : database_->distinct("", "at", "", {.plan = plan}))
        values.emplace_back(value);
      EXPECT_EQ(values.at(0), R"("2026-05-04T09:00:00+02:00")");
    }
    EXPECT_EQ(database_->verify().value().problems, Strings{});
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
  std::string token_;
};

TEST_F(TimesTest, AUniqueIndexRefusesAnotherFormOfAnInstant) {
  ASSERT_OK(database_->create_index("i", {.fields = {"at"}, .unique = true}));
  set_unlike_times();
  expect_instants();
  EXPECT_CODE(set("d", "2026-05-04T07:00:00Z"), kDuplicate);
  EXPECT_OK(set("a", "2026-05-04T07:00:00Z"));
  EXPECT_EQ(database_->get("a").value(), R"({"at":"2026-05-04T07:00:00Z"})");
}

TEST_F(TimesTest, MinimumAndMaximumUpdatesCompareInstants) {
  set_unlike_times();
  ASSERT_OK(database_->update_where("", "{}", R"({"$max":{"at":"2026-05-04T08:00:00Z"}})"));
  EXPECT_EQ(keys("at starts with '2026-05-04T08:00:00Z'", {}), Strings{"a"});
}

// Release 0.6.0 rebuilds an index of version 0, and rewrites a definition without lone_surrogates.
TEST_F(TimesTest, TheDefinitionWarnsOffTheOlderReleaseFromTheFirstOtherFormOn) {
  ASSERT_OK(database_->create_index("i", {.fields = {"at"}}));
  ASSERT_OK(set("b", "2026-05-04T08:00:00.000Z"));
  EXPECT_TRUE(is_in_definition(R"("version":1)"));
  EXPECT_FALSE(is_in_definition("lone_surrogates"));
  ASSERT_OK(database_->transact(
      [](Transaction& tx) { return tx.set("a", R"({"at":"2026-05-04T08:00Z"})"); }));
  EXPECT_TRUE(is_in_definition(R"("version":0)"));
  set_unlike_times();
  open();
  expect_instants();
  ASSERT_OK(database_->rebuild_index("i"));
  EXPECT_TRUE(is_in_definition(R"("version":0)"));
}

TEST_F(TimesTest, AnOlderIndexAnswersRightlyAndIsConvertedByAWriter) {
  for (const bool unique : {false, true}) {
    create_text_index({.fields = {"at"}, .unique = unique});
    set_unlike_times();
    open(true);
    EXPECT_EQ(index_times(), TimeOrder::kText);
    expect_instants();
    open();
    EXPECT_EQ(index_times(), TimeOrder::kInstant);
    EXPECT_TRUE(is_in_definition(R"("version":0)"));
    expect_instants();
    EXPECT_TRUE(reads_one_document("", {.sort = {"at"}, .limit = 1, .plan = "index i"}));
    ASSERT_OK(database_->drop_index("i"));
  }
}

TEST_F(TimesTest, AnOlderIndexOfStandardTimesKeepsItsVersion) {
  create_text_index({.fields = {"at"}});
  ASSERT_OK(set("b", "2026-05-04T08:00:00.000Z"));
  open();
  EXPECT_EQ(index_times(), TimeOrder::kInstant);
  EXPECT_TRUE(is_in_definition(R"("version":1)"));
  EXPECT_EQ(keys("at contains 'T08'", {.plan = "index i"}), Strings{"b"});
  set_unlike_times();
  EXPECT_TRUE(is_in_definition(R"("version":0)"));
  expect_instants();
}

TEST_F(TimesTest, AnOlderUniqueIndexWithAnInstantTwiceGoesOnWorking) {
  create_text_index({.fields = {"at"}, .unique = true});
  set_unlike_times();
  ASSERT_OK(set("twin", "2026-05-04T07:00:00Z"));
  open();
  ASSERT_OK(database_->rebuild_index("i"));
  EXPECT_EQ(keys("at = '2026-05-04T07:00:00.000Z'", {.sort = {"at"}, .plan = "index i"}),
            (Strings{"a", "twin"}));
  EXPECT_EQ(database_->update_where("", "{}", R"({"n":1})").value(), 4u);
  EXPECT_CODE(set("d", "2026-05-04T07:00:00Z"), kDuplicate);
  ASSERT_OK(database_->del("twin"));
  open();
  EXPECT_CODE(set("twin", "2026-05-04T07:00:00Z"), kDuplicate);
  expect_instants();
}

TEST_F(TimesTest, AnOlderPartialIndexKeepsItsOperators) {
  create_text_index({.fields = {"n"}, .unique = true, .where = "at is null or at contains 'x'"});
  for (int opening = 0; opening < 3; ++opening) {
    const std::string key = std::to_string(opening);
    EXPECT_OK(database_->set(key + "missing", R"({"n":1})"));
    EXPECT_OK(database_->set(key + "part", R"({"n":1,"at":"xy"})"));
    EXPECT_EQ(database_->set(key, R"({"n":1,"at":null})").ok(), opening == 0);
    open();
    ASSERT_OK(database_->rebuild_index("i"));
  }
  EXPECT_EQ(keys("n = 1 and (at is null or at contains 'x')", {}).size(), 7u);
}

TEST_F(TimesTest, ContainsSeeksInAnIndexUntilItHasAString) {
  ASSERT_OK(database_->create_index("i", {.fields = {"at"}}));
  ASSERT_OK(database_->set("array", R"({"at":["lamp"]})"));
  ASSERT_OK(database_->set("other", R"({"at":["lamps"]})"));
  const QueryOptions indexed{.plan = "index i"};
  EXPECT_TRUE(reads_one_document("at contains 'lamp'", indexed));
  ASSERT_OK(set("string", "lamp shade"));
  EXPECT_EQ(keys("at contains 'lamp'", indexed), (Strings{"array", "string"}));
}

TEST_F(TimesTest, PagesThatTheOlderReleaseBeganKeepItsOrderOrAreRefused) {
  create_text_index({.fields = {"at"}});
  set_unlike_times();
  const auto old_token = [&](const std::string& plan) {
    keys("", {.sort = {"at"}, .limit = 1, .plan = "scan"});
    ResumePoint point = ResumePoint::parse(token_).value();
    point.plan = plan;
    point.index = plan.empty() ? 0 : catalogue().shared_set()->find("i")->index->order_number();
    point.order = std::string("\x10") + "2026-05-04 08:30:00Z" + std::string(2, '\0');
    point.key = "c";
    return point.to_text();
  };
  const auto expect_rest = [&](const std::string& token) {
    EXPECT_EQ(keys("", {.sort = {"at"}, .limit = 1, .after = token}), Strings{"b"});
    EXPECT_EQ(keys("", {.sort = {"at"}, .after = token_}), Strings{"a"});
  };
  expect_rest(old_token(""));
  expect_rest(old_token("index i"));
  open();
  expect_rest(old_token(""));
  EXPECT_CODE(database_->find("", "", {.sort = {"at"}, .after = old_token("index i")}).status(),
              kInvalidArgument);
}

TEST_F(TimesTest, ATokenAtAUniqueValueGivesTheKeyThatHasTakenItAsAScanDoes) {
  ASSERT_OK(database_->create_index("i", {.fields = {"at"}, .unique = true}));
  for (const SortField& field : {SortField("at"), descending("at")}) {
    for (const char* const plan : {"scan", "index i"}) {
      for (const std::string key : {"a", "z"}) {
        ASSERT_OK(set("m", "x"));
        keys("", {.sort = {field}, .limit = 1, .plan = plan});
        ASSERT_OK(database_->del("m"));
        ASSERT_OK(set(key, "x"));
        EXPECT_EQ(keys("", {.sort = {field}, .after = token_}),
                  key > "m" ? Strings{key} : Strings{})
            << plan << key << field.descending;
        ASSERT_OK(database_->del(key));
      }
    }
  }
}

TEST_F(TimesTest, TheFirstStringsOfAnIndexDoNotConflict) {
  ASSERT_OK(database_->create_index("i", {.fields = {"at"}}));
  Transaction first = database_->begin({.isolation = Isolation::kSnapshot});
  ASSERT_OK(first.set("a", R"({"at":"x"})"));
  ASSERT_OK(set("b", "y"));
  EXPECT_OK(first.commit());
}

}  // namespace
}  // namespace ashlar::times_test
