// How many documents a query reads when the planner's estimate is wrong, or when the index entries
// decide a condition; and that rows and tokens stay the same.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/database.h"
#include "document/json_text.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar::query_costs_test {
namespace {

using Strings = std::vector<std::string>;

class QueryCosts : public testing::Test {
 protected:
  void SetUp() override {
    Options options;
    options.env = &env_;
    database_ = Database::open("/db", options).value();
  }

  // `members` gives the text between the braces.
  void fill(int count, const std::function<std::string(int)>& members) {
    Batch batch;
    for (int number = 0; number < count; ++number)
      batch.set("job:" + std::to_string(100'000 + number), "{" + members(number) + "}");
    ASSERT_OK(database_->write(batch));
  }
  static std::string member(const std::string& name, int value) {
    return '"' + name + "\":" + std::to_string(value) + ",";
  }
  static std::string state(bool is_ready) {
    return is_ready ? R"("state":"ready")" : R"("state":"done")";
  }
  void index(const std::string& name, std::vector<IndexField> fields, std::string collation = {}) {
    ASSERT_OK(database_->create_index(
        name, {.prefix = "job:", .fields = std::move(fields), .collation = std::move(collation)}));
  }

  JsonValue explain(std::string_view filter, const QueryOptions& options) {
    return parse_json(database_->explain("job:", filter, options).value().json).value();
  }
  int64_t documents_read(std::string_view filter, const QueryOptions& options) {
    return explain(filter, options).find("documents_read")->as_int();
  }
  // Each key is followed by its token, if asked for.
  Strings find(std::string_view filter, const QueryOptions& options, bool with_tokens = false) {
    Strings rows;
    const DocumentRange found = database_->find("job:", filter, options);
    for (const Entry& entry : found) {
      rows.emplace_back(entry.key);
      if (with_tokens) rows.push_back(found.resume_token());
    }
    EXPECT_OK(found.status());
    return rows;
  }
  Strings scan(std::string_view filter, QueryOptions options) {
    options.plan = "scan";
    return find(filter, options);
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
};

TEST_F(QueryCosts, AClaimCostsAFewTimesTheBestPlanWhereverTheMatchesAre) {
  constexpr int kJobs = 10'000;
  constexpr int kReady = 200;
  constexpr std::string_view kFilter = R"(state = "ready" and due < 99999)";
  index("state", {"state"});
  index("due", {"due"});
  // The deleted entries make the estimate of the ready jobs useless.
  for (const bool were_all_ready : {false, true}) {
    if (were_all_ready) fill(kJobs, [](int n) { return member("due", n) + state(true); });
    fill(kJobs, [](int n) { return member("due", n) + state(n >= kJobs - kReady); });
    const QueryOptions oldest{.sort = {{"due"}}, .limit = 1};
    EXPECT_LT(documents_read(kFilter, oldest), 3 * kReady);
    EXPECT_LT(documents_read(kFilter, {.sort = {descending("due")}, .limit = 1}), 3);
    EXPECT_EQ(documents_read(kFilter, {.sort = {{"due"}}, .limit = 1, .plan = "index due"}),
              kJobs - kReady + 1);
    uint64_t examined = 0;
    QueryOptions claim = oldest;
    claim.progress = [&](uint64_t rows) { return rows > std::exchange(examined, rows); };
    EXPECT_EQ(database_->update_one("job:", kFilter, R"({"n":1})", claim)->key, "job:109800");
    EXPECT_LT(examined, 4U * kReady);
  }
}

TEST_F(QueryCosts, AnUnsortedScanFallsBackToAnIndexInTheOrderOfTheKeys) {
  fill(20'000, [](int n) { return member("due", n) + state(n >= 8000); });
  index("state", {"state"});
  constexpr std::string_view kFilter = R"(state = "ready" and due > 0)";
  EXPECT_EQ(explain(kFilter, {.limit = 5}).find("plan")->as_text(), "scan");
  EXPECT_LT(documents_read(kFilter, {.limit = 5}), 300);
  EXPECT_EQ(find(kFilter, {.limit = 5}, true), find(kFilter, {.limit = 5, .plan = "scan"}, true));
}

TEST_F(QueryCosts, AFallbackKeepsRowsAndTokens) {
  // There are matches at both ends of each order, and a long gap between them.
  fill(3000, [](int n) {
    return member("due", n / 7) + member("queue", n % 3) + member("n", n * 37 % 11) +
           R"("tags":[)" + std::to_string(n % 5) + ",7,8]," +
           state(n < 4 || n > 2995 || n / 100 == 15);
  });
  index("state", {"state"});
  const std::vector<std::vector<IndexField>> indexes = {
      {"due"}, {descending("due"), "n"}, {"due", "tags"}, {"queue", "due"}, {"tags", "due"}};
  const std::vector<std::vector<SortField>> sorts = {
      {{"due"}}, {descending("due")}, {{"due"}, descending("n")}, {descending("due"), {"queue"}}};
  const Strings filters = {R"(state = "ready" and queue in (0, 1, 2) and tags = 7)",
                           R"((state = "ready" or state = "new") and due >= 0 and n != 3)"};
  int fallbacks = 0;
  for (const auto& fields : indexes) {
    index("order", fields);
    for (const auto& sort : sorts) {
      for (const std::string& filter : filters) {
        SCOPED_TRACE(fields[0].path + " " + std::to_string(&sort - sorts.data()) + " " + filter);
        QueryOptions forced{.sort = sort, .limit = 1, .plan = "index order"};
        // The token keeps the index's order, or else that of a sort step.
        const QueryOptions page{
            .sort = sort, .limit = 8, .skip = 1, .after = find(filter, forced, true).at(1)};
        const Strings rows = find(filter, page, true);
        forced = page;
        forced.plan = "index order";
        EXPECT_EQ(rows, find(filter, forced, true));
        EXPECT_EQ(find(filter, page), scan(filter, {.sort = sort, .limit = 8, .skip = 2}));
        fallbacks +=
            database_->explain("job:", filter, page)->text.find("fallback") != std::string::npos;
      }
    }
    ASSERT_OK(database_->drop_index("order"));
  }
  EXPECT_GE(fallbacks, 10);
}

// [QUERY-2] The first match is job 4800, which the second order reaches by a reverse scan.
TEST_F(QueryCosts, ATransactionThatFellBackConflictsOnlyWithAnEarlierMatch) {
  constexpr std::string_view kFilter = R"(state = "ready" and held != 1)";
  const auto job = [](int n, bool is_ready, int held = 0) {
    return member("due", n) + member("left", -n) + member("held", held) + state(is_ready);
  };
  fill(5000, [&](int n) { return job(n, n >= 4799, n == 4799 ? 1 : 0); });
  for (const char* field : {"state", "due", "left"}) index(field, {field});
  struct Write {
    std::string key;
    std::string members;
    bool conflicts;
  };
  const std::vector<Write> writes = {
      {"job:new", job(9000, true), false},     {"job:0", job(4801, true), false},
      {"job:104900", job(4900, false), false}, {"job:104900", job(4850, true), false},
      {"job:new", job(3000, false), false},    {"job:new", job(3000, true), true},
      {"job:new", job(3, true), true},         {"job:0", job(4800, true), true},
      {"job:103000", job(3000, true), true},   {"job:104900", job(3000, true), true},
      {"job:104799", job(4799, true), true},   {"job:104800", job(9000, true), true}};
  for (const SortField& order : {SortField{"due"}, descending("left")}) {
    const QueryOptions first{.sort = {order}, .limit = 1};
    ASSERT_NE(database_->explain("job:", kFilter, first)->text.find("fallback"), std::string::npos);
    for (const auto& [key, members, conflicts] : writes) {
      const Result<std::string> before = database_->get(key);
      Transaction tx = database_->begin();
      for (const Entry& entry : tx.find("job:", kFilter, first)) ASSERT_OK(tx.set("a", entry.key));
      ASSERT_OK(database_->set(key, "{" + members + "}"));
      EXPECT_EQ(tx.commit().is(StatusCode::kConflict), conflicts) << key << " " << members;
      ASSERT_OK(before.ok() ? database_->set(key, *before) : database_->del(key));
    }
  }
}

TEST_F(QueryCosts, AFallbackWithoutFurtherRowsConflictsWithAnyNewMatch) {
  fill(5000, [](int n) { return member("due", n) + state(n >= 4800); });
  index("state", {"state"});
  index("due", {"due"});
  Transaction tx = database_->begin();
  EXPECT_EQ(tx.update_where("job:", R"(state = "ready" and n = 1)", R"({"n":2})",
                            {.sort = {{"due"}}, .limit = 1})
                .value(),
            0U);
  ASSERT_OK(tx.set("idle", "1"));
  ASSERT_OK(database_->set("job:104999", R"({"due":4999,"n":1,"state":"ready"})"));
  EXPECT_CODE(tx.commit(), kConflict);
}

TEST_F(QueryCosts, ConditionsAreTestedOnTheIndexEntry) {
  fill(5000, [](int n) {
    return member("priority", n % 5) + member("due", n % 250 == 0 ? n / 250 : 1000 + n) +
           state(true);
  });
  index("next", {descending("priority"), "due"});
  for (const std::string filter :
       {"due <= 100", R"(due < 100 and state = "ready")", "due in (3, 4)", "due % 9999 = 5",
        "due < 100 or priority > 9", "not due > 100", R"($key like "%0250")"}) {
    for (const uint64_t limit : {uint64_t{1}, uint64_t{10}, UINT64_MAX}) {
      const QueryOptions options{.sort = {descending("priority"), {"due"}}, .limit = limit};
      const Strings rows = find(filter, options);
      EXPECT_EQ(rows, scan(filter, options)) << filter;
      EXPECT_EQ(documents_read(filter, options), std::ssize(rows)) << filter;
    }
  }
}

TEST_F(QueryCosts, EntryTestsKeepMissingFieldsArraysAndCollatedStrings) {
  const Strings values = {"null", "1", "5", R"("a")", R"("A")", R"("b")", "[]", "{}", "[1,9]"};
  const Strings filters = {"v = null",        "v is missing",   "v is null",      "v != 1",
                           "v > 2 and v < 8", R"(v = "A")",     R"(v != "a")",    R"(v < "a")",
                           R"(v ieq "a")",    R"(v like "a%")", "size(v) = 0",    "v = []",
                           "v = 1 and v = 9", "v is string",    "v = 5 or p = 1", "v.w = null"};
  for (const std::size_t kinds : {values.size() - 1, values.size()}) {
    fill(40, [&](int n) {
      const auto kind = static_cast<std::size_t>(n) % (kinds + 1);
      return member("p", n % 3) + (kind == kinds ? "" : R"("v":)" + values[kind] + ",") +
             state(true);
    });
    for (const std::string collation : {"", "nocase", "en"}) {
      index("both", {"p", descending("v")}, collation);
      for (const std::string& filter : filters) {
        Strings rows = find(filter, {.plan = "index both"});
        std::ranges::sort(rows);
        EXPECT_EQ(rows, scan(filter, {})) << filter << " " << collation << " " << kinds;
      }
      ASSERT_OK(database_->drop_index("both"));
    }
  }
}

TEST_F(QueryCosts, AnUnsortedPageContinuesWithFewerValues) {
  fill(60, [](int n) { return member("a", n % 3) + member("b", n % 2) + state(true); });
  index("a", {"a"});
  index("ba", {"b", "a"});
  const std::vector<std::pair<std::string, std::string>> changes = {
      {"a in (1, 2) and b = 0", "a in (2) and b = 0"},
      {"a in (1, 2) and b = 0", "a in (1) and b = 0"},
      {"a in (1, 2) and b in (0, 1)", "a in (2) and b in (1)"},
      {"a between 0 and 2 and b = 1", "a between 1 and 1 and b = 1"},
      {"(a = 0 or a = 2) and b = 1", "(a = 2 or a = 2) and b = 1"}};
  for (const auto& [first, second] : changes) {
    for (const char* plan : {"index a", "index ba", "scan"}) {
      for (const uint64_t limit : {4, 14}) {
        const Strings page = find(first, {.limit = limit, .plan = plan}, true);
        Strings unseen = scan(second, {});
        std::erase_if(unseen, [&](const auto& key) { return std::ranges::count(page, key) > 0; });
        EXPECT_EQ(find(second, {.after = page.back()}), unseen) << second << ", " << plan;
      }
    }
  }
  // Another value of an equality continues after the same key.
  const Strings page = find("a = 2", {.limit = 4, .plan = "index a"}, true);
  EXPECT_EQ(find("a = 1", {.limit = 1, .after = page.back()}), Strings{"job:100013"});
}

}  // namespace
}  // namespace ashlar::query_costs_test
