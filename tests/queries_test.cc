// Queries through the public API: options, transactions, plans and their explanation.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar::queries_test {
namespace {

using Keys = std::vector<std::string>;
using Texts = std::vector<std::string>;

class QueriesTest : public testing::Test {
 protected:
  QueriesTest() { open(); }

  void open() {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    database_.reset();
    database_ = Database::open("/db", options).value();
  }

  void set(std::string_view key, std::string_view json) { ASSERT_OK(database_->set(key, json)); }

  void add_people(int count) {
    for (int number = 0; number < count; ++number) {
      nlohmann::json person = {
          {"age", number % 100}, {"city", number % 2 == 0 ? "Rome" : "Paris"}, {"number", number}};
      set("user:" + std::to_string(1000 + number), person.dump());
    }
  }

  template <typename Range>
  static Keys keys_of(const Range& range) {
    Keys keys;
    for (const auto& entry : range) keys.emplace_back(entry.key);
    EXPECT_TRUE(range.status().ok()) << range.status().to_string();
    return keys;
  }
  static Texts texts_of(const JsonRange& range) {
    Texts texts = range.to_vector();
    EXPECT_TRUE(range.status().ok()) << range.status().to_string();
    return texts;
  }
  Keys find(std::string_view filter, const QueryOptions& options = {}) {
    return keys_of(database_->find("", filter, options));
  }
  nlohmann::json explain(std::string_view filter, const QueryOptions& options = {}) {
    const auto explanation = database_->explain("user:", filter, options);
    EXPECT_OK(explanation);
    if (!explanation.ok()) return {};
    EXPECT_EQ(explanation->text.rfind("plan: ", 0), 0u) << explanation->text;
    return nlohmann::json::parse(explanation->json);
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
};

TEST_F(QueriesTest, AFilterThatIsWrongIsTheRangesStatus) {
  const auto range = database_->find("", "age >");
  EXPECT_CODE(range.status(), kInvalidArgument);
  EXPECT_NE(range.status().message().find('^'), std::string::npos);
  EXPECT_TRUE(range.begin() == range.end());
  EXPECT_CODE(database_->find("", "", {.fields = {"a"}, .without = {"b"}}).status(),
              kInvalidArgument);
  EXPECT_CODE(database_->find("", "", {.plan = "index nothing"}).status(), kInvalidArgument);
  EXPECT_CODE(database_->find("", "", {.after = "00"}).status(), kInvalidArgument);
}

TEST_F(QueriesTest, APlanThatCannotBeUsedSaysIfItsIndexIsMissing) {
  const auto says_missing = [&](std::string plan) {
    const auto found = database_->find("user:", "a = 1", {.plan = std::move(plan)});
    EXPECT_CODE(found.status(), kInvalidArgument);
    return found.status().message().find("no complete index of this name") != std::string::npos;
  };
  ASSERT_OK(database_->create_index("of others", {.prefix = "others:", .fields = {"a"}}));
  EXPECT_TRUE(says_missing("index of"));
  EXPECT_FALSE(says_missing("index of others"));
  EXPECT_FALSE(says_missing("union"));
}

TEST_F(QueriesTest, ValuesThatAreNoDocumentsArePassedOver) {
  set("a", R"({"x":1})");
  set("b", "plain text");
  set("c", "5");
  EXPECT_EQ(find(""), (Keys{"a", "c"}));
  EXPECT_EQ(find("x exists"), Keys{"a"});
  EXPECT_EQ(find("$ = 5"), Keys{"c"});
}

TEST_F(QueriesTest, SortsBySeveralFieldsThenByKey) {
  set("a", R"({"x":1,"y":1})");
  set("b", R"({"x":2,"y":1})");
  set("c", R"({"x":1,"y":2})");
  set("d", R"({"y":3})");
  set("e", R"({"x":1,"y":2})");
  EXPECT_EQ(find("", {.sort = {"x", descending("y")}}), (Keys{"d", "c", "e", "a", "b"}));
  EXPECT_EQ(find("", {.sort = {"x", descending("y")}, .limit = 2, .skip = 1}), (Keys{"c", "e"}));
}

TEST_F(QueriesTest, AnArrayIsSortedByItsSmallestOrLargestElement) {
  set("wide", R"({"a":[1,9]})");
  set("narrow", R"({"a":[5,6]})");
  set("number", R"({"a":100})");
  set("empty", R"({"a":[]})");
  EXPECT_EQ(find("", {.sort = {"a"}}), (Keys{"wide", "narrow", "number", "empty"}));
  EXPECT_EQ(find("", {.sort = {descending("a")}}), (Keys{"empty", "number", "wide", "narrow"}));
}

TEST_F(QueriesTest, ProjectsFields) {
  set("a", R"({"x":1,"y":{"z":2,"w":3},"l":[{"m":1,"n":2},5,{"n":3}]})");
  const auto project = [&](const QueryOptions& options) {
    return database_->find("", "", options).to_vector().at(0).second;
  };
  EXPECT_EQ(project({.fields = {"y.z", "l.m"}}), R"({"y":{"z":2},"l":[{"m":1},{}]})");
  EXPECT_EQ(project({.without = {"y.z", "l.n", "x"}}), R"({"y":{"w":3},"l":[{"m":1},5,{}]})");
  EXPECT_EQ(project({.keys_only = true}), "");
  EXPECT_EQ(project({.fields = {"nothing"}}), "{}");
}

TEST_F(QueriesTest, PathsOfOptionsAreRead) {
  set("a", R"({"items":[{"price":2}]})");
  set("b", R"({"items":[{"price":1}]})");
  EXPECT_EQ(find("", {.sort = {"items[0].price"}}), (Keys{"b", "a"}));
  EXPECT_EQ(find("", {.sort = {"items.0.price"}}), (Keys{"b", "a"}));
  EXPECT_CODE(database_->find("", "", {.sort = {"items.*"}}).status(), kInvalidArgument);
}

TEST_F(QueriesTest, GroupsWithSums) {
  set("a", R"({"city":"Rome","n":1})");
  set("b", R"({"city":"Rome","n":[2,4]})");
  set("c", R"({"city":"Oslo","n":0.5})");
  set("d", R"({"n":"x"})");
  const Grouping grouping{
      .by = {"city"},
      .values = {count(), sum("n"), average("n", "mean"), minimum("n"), maximum("n")}};
  EXPECT_EQ(
      texts_of(database_->group("", grouping)),
      (Texts{
          R"({"city":null,"count":1,"sum_n":null,"mean":null,"min_n":"x","max_n":"x"})",
          R"({"city":"Oslo","count":1,"sum_n":0.5,"mean":0.5,"min_n":0.5,"max_n":0.5})",
          R"({"city":"Rome","count":2,"sum_n":7,"mean":2.3333333333333335,"min_n":1,"max_n":4})"}));
  EXPECT_EQ(texts_of(database_->group("", {.by = {}, .values = {count()}}, "city = \"none\"")),
            Texts{R"({"count":0})"});
  EXPECT_EQ(texts_of(database_->distinct("", "n", "n is number")), (Texts{"0.5", "1", "2", "4"}));
}

TEST_F(QueriesTest, ASumOfIntegersThatOverflowsGoesOnAsADouble) {
  set("a", R"({"n":9223372036854775807})");
  set("b", R"({"n":9223372036854775807})");
  const auto sum_of_all = [&] {
    return texts_of(database_->group("", {.by = {}, .values = {sum("n")}}));
  };
  EXPECT_EQ(sum_of_all(), Texts{R"({"sum_n":18446744073709551614})"});
  set("c", R"({"n":2})");
  EXPECT_EQ(sum_of_all(), Texts{R"({"sum_n":18446744073709551616.0})"});
}

TEST_F(QueriesTest, ASumIsExactWhateverComesFirst) {
  set("a", R"({"n":9223372036854775807})");
  set("b", R"({"n":1})");
  set("c", R"({"n":-2.0})");
  EXPECT_EQ(texts_of(database_->group("", {.by = {}, .values = {sum("n")}})),
            Texts{R"({"sum_n":9223372036854775806})"});
}

TEST_F(QueriesTest, ASumIsTheSameFromDocumentsAndFromAnIndex) {
  set("a", R"({"n":1e19})");
  set("b", R"({"n":1})");
  ASSERT_OK(database_->create_index("by_n", {.fields = {"n"}}));
  for (const char* const plan : {"scan", "index by_n"}) {
    EXPECT_EQ(
        texts_of(database_->group("", {.by = {}, .values = {sum("n")}}, "n > 0", {.plan = plan})),
        Texts{R"({"sum_n":10000000000000000001})"})
        << plan;
  }
}

TEST_F(QueriesTest, HugeNumbersHaveAnAverageThoughTheirSumIsBeyondADouble) {
  const auto sum_and_average = [&] {
    const Grouping grouping{.by = {}, .values = {sum("n", "sum"), average("n", "avg")}};
    return texts_of(database_->group("", grouping));
  };
  set("a", R"({"n":1e308})");
  set("b", R"({"n":[1e308, 1e308]})");
  EXPECT_EQ(sum_and_average(), Texts{R"({"sum":null,"avg":1e+308})"});
  set("b", R"({"n":[-1e308, 0.5]})");
  EXPECT_EQ(sum_and_average(), Texts{R"({"sum":0.5,"avg":0.16666666666666666})"});
  set("b", R"({"n":1e400})");
  EXPECT_EQ(sum_and_average(), Texts{R"({"sum":null,"avg":null})"});
}

TEST_F(QueriesTest, SortsLargerThanTheirShareOfMemorySpill) {
  constexpr int kDocuments = 8000;
  for (int number = 0; number < kDocuments; ++number) {
    nlohmann::json document = {{"n", number * 7919 % kDocuments}, {"pad", std::string(600, 'x')}};
    set("user:" + std::to_string(number), document.dump());
  }
  const auto plan = explain("", {.sort = {"n"}});
  EXPECT_NE(plan.dump().find("\"spilled_bytes\":"), std::string::npos);
  EXPECT_GT(plan["root"]["spilled_bytes"].get<uint64_t>(), 1'000'000u);
  const auto range = database_->find("", "", {.sort = {"n"}, .fields = {"n"}});
  int expected = 0;
  for (const auto& [key, json] : range) {
    ASSERT_EQ(json, "{\"n\":" + std::to_string(expected++) + "}");
  }
  EXPECT_EQ(expected, kDocuments);
}

TEST_F(QueriesTest, UsesAnIndexAndReadsOnlyWhatItHasTo) {
  add_people(1000);
  EXPECT_EQ(explain("age = 30")["plan"], "scan");
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"age"}}));
  const auto plan = explain("age = 30");
  EXPECT_EQ(plan["plan"], "index by_age");
  EXPECT_EQ(plan["documents_read"], 10);
  EXPECT_EQ(plan["rows"], 10);
  EXPECT_EQ(explain("age != 30 and number exists")["plan"], "scan");
}

// What they had before is deleted in the index, but still counted where it isn't merged yet.
TEST_F(QueriesTest, TheFewThatAreLeftInAStateAreNotLookedForInAllDocuments) {
  ASSERT_OK(database_->create_index("by_state", {.prefix = "user:", .fields = {"state"}}));
  constexpr int kJobs = 4000;
  constexpr int kLeft = 20;
  const auto set_each = [&](int from, const std::string& state) {
    for (int job = from; job < kJobs; ++job) {
      set("user:" + std::to_string(kJobs - job), R"({"state":")" + state + R"("})");
    }
  };
  set_each(0, "new");
  set_each(kLeft, "done");
  for (const char* filter : {R"(state = "new")", R"(state in ("new", "failed"))"}) {
    for (const uint64_t limit : {uint64_t{1}, UINT64_MAX}) {
      const auto plan = explain(filter, {.limit = limit});
      EXPECT_EQ(plan["plan"], "index by_state") << filter;
      EXPECT_LE(plan["documents_read"], kLeft) << filter;
    }
  }
  EXPECT_EQ(explain(R"(state = "done")")["plan"], "scan");
}

// An index's bounds may say all that a filter does; where they say less, documents are looked at.
TEST_F(QueriesTest, AnIndexGivesNoMoreThanTheFilterAsksFor) {
  ASSERT_OK(database_->create_index("by_a_b", {.prefix = "user:", .fields = {"$.a", "$.b"}}));
  const auto answers = [&](std::string_view filter, std::string_view prefix = "user:") {
    const auto with_plan = [&](std::string plan) {
      Keys keys = keys_of(database_->find(prefix, filter, {.plan = std::move(plan)}));
      std::sort(keys.begin(), keys.end());
      return keys;
    };
    const Keys scanned = with_plan("scan");
    EXPECT_EQ(with_plan("index by_a_b"), scanned);
    EXPECT_EQ(with_plan(""), scanned);
    return scanned;
  };
  set("user:1", R"({"a":1,"b":1,"c":1})");
  set("user:2", R"({"a":2,"b":2,"c":1})");
  set("user:3", R"({"a":3,"b":1,"c":2})");
  set("user:4", R"({"a":"3","b":2,"c":2})");
  set("user:5", R"({"b":2,"c":2})");
  EXPECT_EQ(answers("a >= 2"), (Keys{"user:2", "user:3"}));
  EXPECT_EQ(answers("a >= 2", "user:3"), Keys{"user:3"});
  EXPECT_EQ(answers("a >= 1 and a < 3"), (Keys{"user:1", "user:2"}));
  EXPECT_EQ(answers("a >= 2 and b = 1"), Keys{"user:3"});
  EXPECT_EQ(answers("a = 2 and b = 2"), Keys{"user:2"});
  EXPECT_EQ(answers("a >= 1 and c = 1"), (Keys{"user:1", "user:2"}));
  EXPECT_EQ(answers("a = 3 or a = \"3\""), (Keys{"user:3", "user:4"}));
  EXPECT_EQ(answers("a != 3 and a >= 1"), (Keys{"user:1", "user:2"}));
  EXPECT_EQ(answers("a in (1, \"3\", 7)"), (Keys{"user:1", "user:4"}));
  EXPECT_EQ(answers("a in (1, null)"), (Keys{"user:1", "user:5"}));
  EXPECT_EQ(answers("a in (2, 3) and b = 2"), Keys{"user:2"});
  EXPECT_EQ(answers("a in (2, 3) and c = 2"), Keys{"user:3"});
  EXPECT_EQ(answers("a > 1 and a < 3 or a >= \"3\""), (Keys{"user:2", "user:4"}));
  EXPECT_EQ(answers("(a < 2 or a > 2) and b = 1"), (Keys{"user:1", "user:3"}));
  EXPECT_EQ(answers("a = 1 or b = 2 and a = 2"), (Keys{"user:1", "user:2"}));

  // Of arrays one element may meet one condition, and another the other.
  set("user:6", R"({"a":[1,9],"b":1,"c":1})");
  set("user:7", R"({"a":[7,8],"b":1,"c":1})");
  EXPECT_EQ(answers("a >= 5 and a <= 3"), Keys{"user:6"});
  EXPECT_EQ(answers("a <= 3 and a >= 5"), Keys{"user:6"});
  EXPECT_EQ(answers("a > 3 and a < 8"), (Keys{"user:6", "user:7"}));
  EXPECT_EQ(answers("a > 5 and a < 7 or a = 2"), (Keys{"user:2", "user:6"}));
  EXPECT_EQ(answers("a in (7, 8, 9)"), (Keys{"user:6", "user:7"}));
}

// What makes a field one of many values may have been written by the transaction itself.
// More conditions than bounds are made of.
TEST_F(QueriesTest, EachOfManyConditionsCounts) {
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"$.age"}}));
  add_people(100);
  std::string filter = "age > 90";
  for (int age = 0; age < 250; ++age) filter += " and age > " + std::to_string(age % 90);
  filter += " and age <= 93";
  const QueryOptions by_index{.plan = "index by_age"};
  EXPECT_EQ(database_->count_where("user:", filter, by_index).value(), 3u);
  EXPECT_EQ(database_->delete_where("user:", filter).value(), 3u);
}

// An index has entries for the elements of an array, and not for those of its elements.
TEST_F(QueriesTest, ElementsOfElementsAreFoundBesideAnIndex) {
  ASSERT_OK(database_->create_index("by_a", {.fields = {"$.a"}}));
  set("d", R"({"a":[[5]]})");
  EXPECT_EQ(find("any a (any $ ($ = 5))"), Keys{"d"});
  EXPECT_EQ(find(R"({"a":{"$elemMatch":{"$elemMatch":{"$eq":5}}}})"), Keys{"d"});
}

TEST_F(QueriesTest, ADocumentWithManyEntriesIsShownOnce) {
  ASSERT_OK(database_->create_index("by_n", {.fields = {"$.n"}}));
  std::string numbers = "0";
  for (int number = 1; number < 3000; ++number) numbers += "," + std::to_string(number);
  set("many", R"({"n":[)" + numbers + "]}");
  set("one", R"({"n":7})");
  EXPECT_EQ(find("n > 5", {.plan = "index by_n"}), (Keys{"many", "one"}));
}

TEST_F(QueriesTest, AnUpdateInATransactionThatFailsChangesNothing) {
  set("a", R"({"n":1})");
  set("b", R"({"n":"text"})");
  auto transaction = database_->begin();
  ASSERT_OK(transaction.set("c", "before"));
  EXPECT_FALSE(transaction.update_where("", "exists n", R"({"$inc":{"n":1}})").ok());
  EXPECT_EQ(transaction.get("a").value(), R"({"n":1})");
  EXPECT_EQ(transaction.get("c").value(), "before");
}

TEST_F(QueriesTest, EqualElementsAreCountedEach) {
  ASSERT_OK(database_->create_index("by_price", {.fields = {"$.items.price"}}));
  set("a", R"({"items":[{"price":5},{"price":5}]})");
  const Grouping prices{.by = {}, .values = {sum("items.price")}};
  EXPECT_EQ(texts_of(database_->group("", prices)), Texts{R"({"sum_items.price":10})"});
}

// Somebody else stores that the index has arrays, behind the transaction's moment.
TEST_F(QueriesTest, ATransactionsOwnArraysAreLookedAtBesideOthers) {
  ASSERT_OK(database_->create_index("by_n", {.fields = {"$.n"}}));
  for (int number = 0; number < 100; ++number) {
    set("d:" + std::to_string(number), R"({"n":)" + std::to_string(1000 + number) + "}");
  }
  auto transaction = database_->begin({.isolation = Isolation::kSnapshot});
  set("d:other", R"({"n":[1,2]})");
  ASSERT_OK(transaction.set("d:own", R"({"n":[5,50]})"));
  EXPECT_EQ(keys_of(transaction.find("", "n < 100")), Keys{"d:own"});
  EXPECT_EQ(transaction.count_where("", "n > 10 and n < 20").value(),
            transaction.count_where("", "n > 10 and n < 20", {.plan = "scan"}).value());
}

TEST_F(QueriesTest, ATransactionsOwnArraysAreLookedAt) {
  ASSERT_OK(database_->create_index("by_a", {.prefix = "user:", .fields = {"$.a"}}));
  set("user:1", R"({"a":1})");
  auto tx = database_->begin();
  ASSERT_OK(tx.set("user:2", R"({"a":[1,9]})"));
  ASSERT_OK(tx.set("user:3", R"({"a":[7,8]})"));
  EXPECT_EQ(keys_of(tx.find("user:", "a >= 5 and a <= 3")), Keys{"user:2"});
}

TEST_F(QueriesTest, TakesTheOrderFromAnIndexAndEndsEarly) {
  add_people(1000);
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"age", "number"}}));
  const auto plan = explain("", {.sort = {descending("age"), descending("number")}, .limit = 5});
  EXPECT_EQ(plan["plan"], "index by_age");
  EXPECT_EQ(plan["sorts"], false);
  EXPECT_EQ(plan["documents_read"], 5);
  EXPECT_EQ(find("age = 7", {.sort = {"number"}, .limit = 2}), (Keys{"user:1007", "user:1107"}));
  EXPECT_EQ(explain("age = 7", {.sort = {"number"}, .limit = 2})["documents_read"], 2);
}

// Entries of several values of the first field, each in the order that is wanted.
TEST_F(QueriesTest, MergesTheOrderBehindSeveralValuesOfAField) {
  constexpr int kDocuments = 400;
  static const std::vector<std::string> states = {"false", "true", "\"open\"", "2", "null", "7"};
  for (int number = 0; number < kDocuments; ++number) {
    set("user:" + std::to_string(number * 7919 % 1000),
        "{\"state\":" + states[static_cast<std::size_t>(number) % states.size()] + ",\"time\":" +
            std::to_string(number / 9) + ",\"number\":" + std::to_string(number) + "}");
  }
  const std::string filter = "state in (true, false, 2, \"open\") and number != 77";
  const auto times = [&](const QueryOptions& options, Keys* keys) {
    std::vector<int> found;
    const auto range = database_->find("user:", filter, options);
    for (const auto& [key, text] : range) {
      keys->emplace_back(key);
      found.push_back(nlohmann::json::parse(text)["time"].get<int>());
    }
    EXPECT_OK(range.status());
    return std::pair(found, range.resume_token());
  };
  const std::vector<IndexOptions> kinds = {
      {.prefix = "user:", .fields = {"state", "time"}},
      {.prefix = "user:", .fields = {descending("state"), descending("time"), "number"}},
      {.prefix = "user:", .fields = {"state", "time", "number"}, .unique = true},
  };
  for (const IndexOptions& kind : kinds) {
    ASSERT_OK(database_->create_index("by_state", kind));
    for (const SortField& field : {SortField("time"), descending("time")}) {
      const auto plan = explain(filter, {.sort = {field}, .limit = 5});
      EXPECT_EQ(plan["plan"], "index by_state");
      EXPECT_EQ(plan["sorts"], false);
      EXPECT_LE(plan["documents_read"], 8);
      Keys sorted, merged, paged;
      const auto expected = times({.sort = {field}, .plan = "scan"}, &sorted).first;
      QueryOptions options{.sort = {field}, .plan = "index by_state"};
      EXPECT_EQ(times(options, &merged).first, expected);
      for (const uint64_t limit : {3, 50}) {
        paged.clear();
        options.limit = limit;
        options.after.clear();
        do {
          options.after = times(options, &paged).second;
        } while (!options.after.empty());
        EXPECT_EQ(paged, merged);
      }
      std::sort(sorted.begin(), sorted.end());
      std::sort(merged.begin(), merged.end());
      EXPECT_EQ(merged, sorted);
    }
    ASSERT_OK(database_->drop_index("by_state"));
  }
}

TEST_F(QueriesTest, ADocumentWithSeveralValuesOfAFieldEndsItsMergedOrder) {
  ASSERT_OK(database_->create_index("by_state", {.prefix = "user:", .fields = {"state", "time"}}));
  for (int number = 0; number < 100; ++number) {
    set("user:" + std::to_string(1000 + number),
        "{\"state\":" + std::to_string(number % 4) + ",\"time\":" + std::to_string(number) + "}");
  }
  QueryOptions newest{.sort = {descending("time")}, .limit = 2};
  const auto begin = database_->find("user:", "state in (1, 2)", newest);
  EXPECT_EQ(keys_of(begin), (Keys{"user:1098", "user:1097"}));
  set("user:x", R"({"state":[1,2],"time":500})");
  EXPECT_EQ(keys_of(database_->find("user:", "state in (1, 2)", newest)),
            (Keys{"user:x", "user:1098"}));
  newest.after = begin.resume_token();
  EXPECT_CODE(database_->find("user:", "state in (1, 2)", newest).status(), kInvalidArgument);
}

TEST_F(QueriesTest, AnswersFromAnIndexAlone) {
  add_people(1000);
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"age", "city"}}));
  const auto plan = explain("age < 50 and city = \"Rome\"", {.keys_only = true});
  EXPECT_EQ(plan["plan"], "index by_age");
  EXPECT_EQ(plan["index_only"], true);
  EXPECT_EQ(plan["documents_read"], 0);
  EXPECT_EQ(database_->count_where("user:", "age < 50 and city = \"Rome\"").value(), 250u);
  // What an entry does not tell has to be read.
  EXPECT_EQ(explain("age exists and age < 50", {.keys_only = true})["index_only"], false);
  set("user:x", R"({"age":[1,2],"city":"Rome"})");
  EXPECT_EQ(explain("age < 50 and city = \"Rome\"", {.keys_only = true})["index_only"], false);
}

TEST_F(QueriesTest, DistinctValuesOfAnIndexAreThoseOfTheDocuments) {
  for (int number = 0; number < 600; ++number) {
    const int kind = number % 6;
    const std::string value = kind == 0   ? "\"Rome\""
                              : kind == 1 ? "\"a\\u0000b\""
                              : kind == 2 ? "2.5"
                              : kind == 3 ? "null"
                              : kind == 4 ? "true"
                                          : "[]";
    const std::string city = number % 7 == 0 ? "" : "\"city\":" + value + ",";
    set("user:" + std::to_string(1000 + number),
        "{" + city + "\"n\":" + std::to_string(number) + "}");
  }
  const Texts expected = {"null", "true", "2.5", R"("Rome")", R"("a\u0000b")"};
  QueryOptions scan;
  scan.plan = "scan";
  EXPECT_EQ(texts_of(database_->distinct("user:", "city", "", scan)), expected);
  for (const IndexField& field : {IndexField("city"), descending("city")}) {
    ASSERT_OK(database_->create_index("by_city", {.prefix = "user:", .fields = {field, "n"}}));
    EXPECT_EQ(texts_of(database_->distinct("user:", "city")), expected);
    EXPECT_EQ(texts_of(database_->distinct("user:1", "city")), expected);
    Transaction tx = database_->begin();
    ASSERT_OK(tx.set("user:x", R"({"city":"Aachen"})"));
    Texts with_own = expected;
    with_own.insert(with_own.begin() + 3, R"("Aachen")");
    EXPECT_EQ(texts_of(tx.distinct("user:", "city")), with_own);
    tx.rollback();
    ASSERT_OK(database_->drop_index("by_city"));
  }
}

TEST_F(QueriesTest, DistinctValuesWithinBoundsAreSteppedThrough) {
  for (int number = 0; number < 3000; ++number) {
    set("user:" + std::to_string(number),
        "{\"age\":" + std::to_string(number % 10) + ",\"n\":" + std::to_string(number) + "}");
  }
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"age", "n"}}));
  uint64_t calls = 0;
  const auto distinct = [&](std::string_view filter) {
    QueryOptions options;
    options.progress = [&](uint64_t) { return ++calls > 0; };
    return texts_of(database_->distinct("user:", "age", filter, options));
  };
  EXPECT_EQ(distinct("age > 6"), (Texts{"7", "8", "9"}));
  EXPECT_EQ(distinct("age < 2 or age in (5, 8, 77)"), (Texts{"0", "1", "5", "8"}));
  EXPECT_EQ(calls, 0u);
  EXPECT_EQ(distinct("age > 6 and n < 8"), Texts{"7"});
  EXPECT_EQ(distinct("n = 15"), Texts{"5"});
  // Of few entries, which planning has read.
  for (const char* key : {"user:x", "user:y", "user:z"}) set(key, R"({"age":50,"n":1})");
  EXPECT_EQ(distinct("age = 50"), Texts{"50"});
}

TEST_F(QueriesTest, IntersectsAndUnites) {
  add_people(3000);
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"age"}}));
  ASSERT_OK(database_->create_index("by_number", {.prefix = "user:", .fields = {"number"}}));
  const auto both = explain("age = 5 and number < 300", {.plan = "intersect by_number by_age"});
  EXPECT_EQ(both["rows"], 3);
  EXPECT_EQ(both["documents_read"], 3);
  const auto any = explain("age = 5 or number = 17");
  EXPECT_EQ(any["plan"], "union");
  EXPECT_EQ(any["rows"], 31);
  EXPECT_EQ(any["documents_read"], 31);
}

TEST_F(QueriesTest, AnOrOfAnyLengthUsesTheIndexesOfItsFields) {
  add_people(1000);
  ASSERT_OK(database_->create_index("by_age", {.prefix = "user:", .fields = {"age"}}));
  ASSERT_OK(database_->create_index("by_number", {.prefix = "user:", .fields = {"number"}}));
  const auto expect_plan = [&](std::string_view filter, std::string_view plan, int rows) {
    const auto found = explain(filter);
    EXPECT_EQ(found["plan"], plan);
    EXPECT_EQ(found["rows"], rows);
    EXPECT_EQ(found["documents_read"], rows);
    EXPECT_EQ(explain(filter, {.plan = "scan"})["rows"], rows);
  };
  std::string values = "age = 1";
  std::string ranges = "number < 0";
  for (int number = 20; number < 220; ++number) {
    values += (number % 2 == 0 ? " or number = " : " or age = 1") + std::to_string(number);
    const std::string begin = std::to_string(4 * number);
    ranges += " or number >= " + begin + " and number < " + begin + ".5";
  }
  expect_plan(values, "union", 110);
  expect_plan(ranges, "index by_number", 200);
  expect_plan(ranges + " or age = 1", "union", 210);
  // A limit does not make a scan better that has to look for them.
  EXPECT_EQ(explain("age = 99 or number = 990", {.limit = 1})["documents_read"], 1);
}

TEST_F(QueriesTest, AFilterThatNothingFulfilsReadsNoDocuments) {
  add_people(100);
  for (const char* filter :
       {"false", "age in ()", "age > 5 and false", "false or any age (false)"}) {
    const auto plan = explain(filter, {.sort = {"age"}, .limit = 5});
    EXPECT_EQ(plan["documents_read"], 0) << filter;
    EXPECT_EQ(plan["rows"], 0) << filter;
  }
  EXPECT_EQ(texts_of(database_->group("", {.by = {}, .values = {count()}}, "false")),
            Texts{R"({"count":0})"});
  // An array could fulfil both conditions, unless an index knows that there is none.
  constexpr char kBoth[] = "number > 5 and number < 3";
  EXPECT_EQ(explain(kBoth)["documents_read"], 100);
  ASSERT_OK(database_->create_index("by_city", {.prefix = "user:", .fields = {"city", "number"}}));
  EXPECT_EQ(explain(kBoth)["documents_read"], 0);
  EXPECT_EQ(explain(kBoth, {.plan = "nothing"})["rows"], 0);
  Transaction tx = database_->begin();
  EXPECT_EQ(tx.count_where("user:", kBoth).value(), 0u);
  set("user:x", R"({"number":[1,9]})");
  ASSERT_OK(tx.set("other", "1"));
  EXPECT_CODE(tx.commit(), kConflict);
  EXPECT_EQ(find(kBoth), Keys{"user:x"});
}

TEST_F(QueriesTest, GoesOnBehindAResumeTokenAfterReopening) {
  add_people(100);
  for (const std::vector<SortField>& sort :
       {std::vector<SortField>{}, std::vector<SortField>{descending("age")}}) {
    QueryOptions page{.sort = sort, .limit = 7};
    Keys all;
    while (true) {
      std::string token;
      std::size_t found = 0;
      {
        const auto range = database_->find("user:", "age < 90", page);
        for (const Entry& entry : range) {
          all.emplace_back(entry.key);
          ++found;
        }
        token = range.resume_token();
      }
      if (found == 0) break;
      page.after = token;
      open();
    }
    EXPECT_EQ(all, keys_of(database_->find("user:", "age < 90", {.sort = sort})));
    EXPECT_EQ(all.size(), 90u);
    EXPECT_CODE(database_->find("user:", "age > 80", page).status(), kInvalidArgument);
  }
}

TEST_F(QueriesTest, ResumeTokensMoveWithTheirRange) {
  add_people(10);
  DocumentRange first = database_->find("user:", "age < 90", {.limit = 3});
  EXPECT_EQ(keys_of(first).size(), 3u);
  const std::string token = first.resume_token();
  EXPECT_NE(token, "");
  const DocumentRange second = std::move(first);
  EXPECT_EQ(first.resume_token(), "");  // NOLINT(bugprone-use-after-move)
  EXPECT_EQ(second.resume_token(), token);
}

TEST_F(QueriesTest, ATokenWhoseOrderIsGoneIsRefused) {
  add_people(100);
  const auto begin = [&] {
    EXPECT_OK(database_->create_index("by_number", {.fields = {"$.number"}}));
    const auto range = database_->find("", "", {.sort = {"number"}, .limit = 3});
    return keys_of(range).size() == 3 ? range.resume_token() : std::string();
  };
  const auto go_on = [&](const std::string& token) {
    return database_->find("", "", {.sort = {"number"}, .limit = 3, .after = token}).status();
  };
  const std::string token = begin();
  EXPECT_OK(go_on(token));
  set("several", R"({"number":[1000,2000]})");
  EXPECT_CODE(go_on(token), kInvalidArgument);
  ASSERT_OK(database_->del("several"));
  // Another index by that name, and of the same number.
  ASSERT_OK(database_->drop_index("by_number"));
  open();
  ASSERT_OK(database_->create_index("by_number", {.fields = {"$.age", "$.number"}}));
  EXPECT_CODE(go_on(token), kInvalidArgument);
}

TEST_F(QueriesTest, ReadsAsOfASnapshot) {
  add_people(10);
  const Snapshot snapshot = database_->snapshot();
  ASSERT_OK(database_->create_index("by_age", {.fields = {"age"}}));
  ASSERT_OK(database_->del("user:1003"));
  EXPECT_TRUE(find("age = 3").empty());
  EXPECT_EQ(find("age = 3", {.snapshot = &snapshot}), Keys{"user:1003"});
}

TEST_F(QueriesTest, ChangesNothingAsOfASnapshot) {
  add_people(3);
  const Snapshot snapshot = database_->snapshot();
  for (const Status& status :
       {database_->update_where("", "age < 90", R"({"a":1})", {.snapshot = &snapshot}).status(),
        database_->delete_where("", "age < 90", {.snapshot = &snapshot}).status()}) {
    EXPECT_CODE(status, kInvalidArgument);
    EXPECT_EQ(status.message(), "documents are changed as they are now, not as of a snapshot");
  }
  EXPECT_EQ(find("age < 90").size(), 3u);
}

TEST_F(QueriesTest, ATransactionSeesItsOwnWrites) {
  add_people(10);
  ASSERT_OK(database_->create_index("by_age", {.fields = {"age"}}));
  Transaction tx = database_->begin();
  ASSERT_OK(tx.set("user:new", R"({"age":3})"));
  ASSERT_OK(tx.del("user:1004"));
  for (const char* plan : {"scan", "index by_age"}) {
    EXPECT_EQ(keys_of(tx.find("", "age in (3, 4)", {.plan = plan})),
              (Keys{"user:1003", "user:new"}));
  }
  EXPECT_EQ(tx.count_where("", "age < 5").value(), 5u);
  EXPECT_EQ(find("age in (3, 4)"), (Keys{"user:1003", "user:1004"}));
}

// A union knows the next key before its document is read.
TEST_F(QueriesTest, WhatATransactionChangesWhileItsRangeIsOpenHasToMatchStill) {
  ASSERT_OK(database_->create_index("by_a", {.fields = {"a"}}));
  ASSERT_OK(database_->create_index("by_b", {.fields = {"b"}}));
  for (const char* const key : {"k1", "k2", "k3"}) set(key, R"({"a":1})");
  for (const char* const changed : {R"({"a":5})", "no JSON"}) {
    auto transaction = database_->begin();
    const auto found = transaction.find("k", "a = 1 or b = 1", {.plan = "union"});
    Keys keys;
    for (const auto& [key, json] : found) {
      keys.emplace_back(key);
      if (key == "k1") {
        ASSERT_OK(transaction.set("k2", std::string_view(changed)));
      }
    }
    EXPECT_OK(found.status());
    EXPECT_EQ(keys, (Keys{"k1", "k3"})) << changed;
  }
}

TEST_F(QueriesTest, ADocumentIsNotShownThatWasReadWhenItsTransactionWasTooOld) {
  ASSERT_OK(database_->create_index("by_a", {.fields = {"a"}}));
  ASSERT_OK(database_->create_index("by_b", {.fields = {"b"}}));
  set("k", R"({"a":1,"padding":")" + std::string(2 << 20, 'x') + "\"}");
  auto transaction = database_->begin({.age_limit = std::chrono::seconds(1)});
  env_.set_reads(std::chrono::seconds(2), 1);  // only the document lies in a file
  const auto found = transaction.find("k", "a = 1 or b = 1", {.plan = "union"});
  EXPECT_TRUE(found.begin() == found.end());
  EXPECT_CODE(found.status(), kAborted);
}

TEST_F(QueriesTest, WhatAQueryLookedAtCountsAsRead) {
  add_people(10);
  ASSERT_OK(database_->create_index("by_age", {.fields = {"age"}}));
  for (const char* plan : {"scan", "index by_age"}) {
    Transaction tx = database_->begin();
    EXPECT_TRUE(keys_of(tx.find("", "age = 77", {.plan = plan})).empty());
    set("user:phantom", R"({"age":77})");
    ASSERT_OK(tx.set("other", "1"));
    EXPECT_CODE(tx.commit(), kConflict);
    ASSERT_OK(database_->del("user:phantom"));
  }
}

TEST_F(QueriesTest, AnIndexScanInATransactionReadsNoMoreThanItsRange) {
  add_people(10);
  ASSERT_OK(database_->create_index("by_age", {.fields = {"age"}}));
  Transaction tx = database_->begin();
  EXPECT_EQ(keys_of(tx.find("", "age = 5", {.plan = "index by_age"})), Keys{"user:1005"});
  set("user:elsewhere", R"({"age":99})");
  ASSERT_OK(tx.set("other", "1"));
  EXPECT_OK(tx.commit());
}

TEST_F(QueriesTest, UpdatesWhatAFilterFindsAndKeepsTheTimeToLive) {
  set("a", R"({"n":1,"old":1})");
  ASSERT_OK(database_->set("b", R"({"n":2})", {.durability = {}, .ttl = std::chrono::hours(1)}));
  set("c", R"({"n":9})");
  ASSERT_OK(database_->create_index("by_n", {.fields = {"n"}}));
  EXPECT_EQ(database_->update_where("", "n < 5", R"({"city":"Rome","old":null})").value(), 2u);
  EXPECT_EQ(database_->get("a").value(), R"({"n":1,"city":"Rome"})");
  EXPECT_TRUE(database_->ttl("b").value().has_value());
  EXPECT_EQ(
      database_->update_where("", "n exists", R"({"$inc":{"n":10},"$push":{"t":"x"}})").value(),
      3u);
  EXPECT_EQ(find("n > 10", {.plan = "index by_n"}), (Keys{"a", "b", "c"}));
  EXPECT_EQ(database_->get("c").value(), R"({"n":19,"t":["x"]})");
  EXPECT_CODE(database_->update_where("", "n exists", R"({"$inc":{"t":1}})"), kInvalidArgument);
  EXPECT_EQ(database_->get("c").value(), R"({"n":19,"t":["x"]})");
  EXPECT_CODE(database_->update_where("", "{}", "5"), kInvalidArgument);
}

TEST_F(QueriesTest, AnUpdateHasOperatorsOrFieldsNotBoth) {
  set("a", R"({"a":1})");
  const auto error_of = [&](std::string_view update) {
    const auto updated = database_->update_where("", "{}", update);
    EXPECT_CODE(updated, kInvalidArgument);
    return std::string(updated.status().message());
  };
  const std::string mixed = "update: field \"b\" beside operators; it goes into $set";
  EXPECT_EQ(error_of(R"({"b":2,"$set":{"a":5}})"), mixed);
  EXPECT_EQ(error_of(R"({"$set":{"a":5},"b":2})"), mixed);
  EXPECT_EQ(error_of(R"({"$move":{}})"), "update: unknown operator $move");
  EXPECT_EQ(error_of(R"({"$move":5})"), "update: unknown operator $move");
  EXPECT_EQ(error_of(R"({"$set":5})"), "update: $set takes an object of fields");
  EXPECT_EQ(database_->get("a").value(), R"({"a":1})");
}

TEST_F(QueriesTest, DeletesWhatAFilterFinds) {
  add_people(100);
  EXPECT_EQ(database_->delete_where("user:", "age >= 10").value(), 90u);
  EXPECT_EQ(database_->count("user:").value(), 10u);
  EXPECT_EQ(
      database_->delete_where("user:", "{}", {.sort = {descending("age")}, .limit = 1}).value(),
      1u);
  EXPECT_FALSE(database_->exists("user:1009").value());
}

TEST_F(QueriesTest, ThreadsTransactionIsUsed) {
  ASSERT_OK(database_->begin_transaction());
  set("a", R"({"n":1})");
  EXPECT_EQ(find("n = 1"), Keys{"a"});
  ASSERT_OK(database_->rollback());
  EXPECT_TRUE(find("n = 1").empty());
}

}  // namespace
}  // namespace ashlar::queries_test
