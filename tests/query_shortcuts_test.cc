// Small queries skip parts of planning and parsing. Their rows, errors and tokens stay the same.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "support/random.h"
#include "support/simulated_database.h"

namespace ashlar::query_shortcuts_test {
namespace {

class QueryShortcuts : public SimulatedDatabaseTest {
 protected:
  // Each row with its token.
  static Texts rows_of(const DocumentRange& found) {
    Texts rows;
    for (const auto& [key, json] : found)
      rows.push_back(std::string(key) + ' ' + std::string(json) + ' ' + found.resume_token());
    rows.push_back(found.status().to_string() + found.resume_token());
    return rows;
  }

  // Against the plan that explain() chooses with all estimates, and against a scan.
  void compare(const std::string& prefix, const std::string& filter, QueryOptions options) {
    SCOPED_TRACE(prefix + ' ' + filter);
    const Texts rows = rows_of(db_->find(prefix, filter, options));
    const Texts keys = keys_in(db_->find(prefix, filter, options));
    Transaction transaction = db_->begin();
    EXPECT_EQ(keys_in(transaction.find(prefix, filter, options)), keys);
    transaction.rollback();
    const std::string text = db_->explain(prefix, filter, options).value().text;
    options.plan = text.substr(6, text.find(" --") - 6);
    EXPECT_EQ(rows_of(db_->find(prefix, filter, options)), rows);
    options.plan = "scan";
    if (!options.sort.empty() || keys.size() < options.limit) {
      Texts scanned = keys_in(db_->find(prefix, filter, options));
      EXPECT_TRUE(options.sort.empty() ? std::ranges::is_permutation(keys, scanned)
                                       : keys == scanned);
    }
  }
};

TEST_F(QueryShortcuts, LookupsAndPagesAreThoseOfThePlan) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  ASSERT_OK(db_->create_index("by_mail", {.prefix = "u", .fields = {"mail"}, .unique = true}));
  ASSERT_OK(db_->create_index("by_pair", {.prefix = "u", .fields = {"a", "-b"}, .unique = true}));
  ASSERT_OK(db_->create_index("by_city", {.prefix = "u", .fields = {"city", "score"}}));
  ASSERT_OK(db_->create_index(
      "by_name", {.prefix = "u", .fields = {"name"}, .unique = true, .collation = "nocase"}));
  const auto text = [](uint64_t number) { return std::to_string(number); };
  for (uint64_t n = 0; n < 1200; ++n) {
    const std::string mail =
        n % 5 == 0 ? "[\"m" + text(n) + "\",-" + text(n + 1) + "]" : "\"m" + text(n) + '"';
    const std::string both = std::string(mail).append(R"(,"name":)").append(mail);
    ASSERT_OK(db_->set("u" + text(n % 2) + ':' + text(n),
                       R"({"mail":)" + both + R"(,"a":)" + text(n / 10) + R"(,"b":)" +
                           text(n % 10) + R"(,"city":)" + text(random.below(8)) + R"(,"score":)" +
                           text(random.below(n % 3 == 0 ? 2 : 100)) + '}'));
    if (n == 1000) ASSERT_OK(db_->compact());
  }
  for (int round = 0; round < 20; ++round) {
    const std::string n = text(random.below(1300));
    const std::string prefix = random.one_in(4) ? "u1" : "u";
    const std::string city = "city = " + text(random.below(9));
    compare(prefix, "mail = \"m" + n + '"', {.limit = random.one_in(2) ? 1 : UINT64_MAX});
    compare(prefix, R"({"name": {"$ieq": "M)" + n + "\"}}", {});
    compare(prefix, "name = \"M" + n + '"', {});
    compare(prefix, R"({"mail": {"$in": [-)" + n + "]}}", {});
    compare(prefix, R"({"b": 3.0, "a": )" + text(random.below(130)) + '}', {});
    compare(prefix, "a = 1 and a = " + text(random.below(3)), {});
    compare(prefix, city, {.limit = random.between(1, 40)});
    compare(prefix, city + " and score = " + text(random.below(3)), {.limit = 1});
    compare(prefix, city, {.sort = {"-score"}, .limit = random.below(9), .skip = random.below(9)});
    compare(prefix, city + " and score < 2", {.sort = {"-score"}, .limit = random.between(1, 4)});
    compare(prefix, "", {.sort = {"city", "score"}, .limit = random.between(1, 40)});
  }
}

TEST_F(QueryShortcuts, ALookupThatIgnoresCaseHeedsAccents) {
  ASSERT_OK(
      db_->create_index("i", {.fields = {"name"}, .unique = true, .collation = "und-u-ks-level1"}));
  ASSERT_OK(db_->set("k", R"({"name":"Zo\u00eb"})"));
  EXPECT_CODE(db_->find_one("", R"({"name": {"$ieq": "zoe"}})"), kNotFound);
}

TEST_F(QueryShortcuts, AFilterThatSeldomMatchesStillChecksWholeDocuments) {
  const auto misses = [&](const std::string& prefix) {
    for (int n = 0; n < 10; ++n)
      ASSERT_OK(db_->set(prefix + std::to_string(n), R"({"n":0,"m":0})"));
  };
  const char* const values[] = {R"({"n":1,"m":)",           R"({"n":1,"n":1})",
                                R"({"n":0,"n":1})",         R"({"n":1} x)",
                                "{\"n\":1,\"m\":\"\xff\"}", R"({"m":[{}],"n":1})"};
  for (char name = 'a'; const char* const value : values) {
    misses({'d', name});
    ASSERT_OK(db_->set(std::string{'d', name++, 'z'}, value));
  }
  EXPECT_EQ(keys_in(db_->find("d", "n = 1")), Texts{"dfz"});
  misses("e");
  ASSERT_OK(db_->set("ez", R"({"n":0,"m":)" + std::string(256, '[') + std::string(256, ']') + '}'));
  EXPECT_CODE(db_->count_where("e", "n = 1"), kTooLarge);
}

}  // namespace
}  // namespace ashlar::query_shortcuts_test
