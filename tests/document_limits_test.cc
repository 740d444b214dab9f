// Documents as people bring them: numbers and escapes keep their text, lone surrogates are found,
// and huge documents and filters either work or are refused.
#include <gmock/gmock.h>

#include <algorithm>
#include <string>

#include "document/json_text.h"
#include "support/simulated_database.h"

namespace ashlar::document_limits_test {
namespace {

using testing::HasSubstr;

std::string repeated_text(std::string_view part, std::size_t times) {
  std::string text;
  text.reserve(part.size() * times);
  for (std::size_t done = 0; done < times; ++done) text.append(part);
  return text;
}

// `count` copies of `part`, separated by commas, with each # replaced by the copy's number.
std::string numbered_list(std::string_view part, int count) {
  std::string text;
  for (int number = 0; number < count; ++number) {
    if (number > 0) text += ',';
    for (const char byte : part)
      text += byte == '#' ? std::to_string(number) : std::string(1, byte);
  }
  return text;
}

using KeptText = SimulatedDatabaseTest;

TEST_F(KeptText, EveryUpdateLeavesTheRestAsItWas) {
  const std::string rest =
      R"("p":19.90,"q":12345678901234567.89,"z":-0,"t":1E-400,"caf\u00e9":"\u00E9\/\ud800")";
  const auto document = [&](const std::string& n, const std::string& more) {
    return "{" + rest + R"(,"o":{)" + rest + R"(,"n":)" + n + R"(},"l":[{)" + rest + "}" + more +
           "]}";
  };
  ASSERT_OK(db_->set("k", document("1", "")));
  ASSERT_OK(db_->update("k", Update().set("o.n", "2.50")));
  EXPECT_EQ(db_->get("k").value(), document("2.50", ""));
  ASSERT_OK(db_->update("k", Update().merge(R"({"o": {"n": 1e2}})")));
  EXPECT_EQ(db_->get("k").value(), document("1e2", ""));
  ASSERT_OK(db_->update("k", Update().unset("o.n").increment("o.n", "0.10").append("l", "1.0e0")));
  EXPECT_EQ(db_->get("k").value(), document("0.10", ",1.0e0"));
  ASSERT_OK(db_->update_where("", "{}", R"({"$set": {"o.n": 7.00}, "$push": {"l": "\u0041"}})"));
  EXPECT_EQ(db_->get("k").value(), document("7.00", R"(,1.0e0,"\u0041")"));
  ASSERT_OK(db_->update_where("", "{}", R"({"o": {"n": -0}})"));
  kill_and_reopen();
  EXPECT_EQ(db_->get("k").value(), document("-0", R"(,1.0e0,"\u0041")"));
}

TEST_F(KeptText, PathsAndProjectionsShowNumbersAsStored) {
  ASSERT_OK(db_->set("k", R"({"p": 19.90, "o": {"l": [1.50, -0], "s": "\u00e9 x"}})"));
  EXPECT_EQ(db_->get_path("k", "p").value(), "19.90");
  EXPECT_EQ(db_->get_path("k", "o.l[0]").value(), "1.50");
  EXPECT_EQ(db_->get_path("k", "o").value(), R"({"l":[1.50,-0],"s":"é x"})");
  EXPECT_EQ(documents_in(db_->find("", "p = 19.9", {.fields = {"p", "o.l"}})),
            Texts{R"({"p":19.90,"o":{"l":[1.50,-0]}})"});
  EXPECT_EQ(documents_in(db_->find("", "", {.without = {"o"}})), Texts{R"({"p":19.90})"});
}

TEST_F(KeptText, GroupsShowNumbersAsStoredWithEveryPlan) {
  ASSERT_OK(db_->create_index("by_p", {.fields = {"p", "q"}}));
  for (int number = 0; number < 300; ++number) {
    const std::string p = number % 2 == 0 ? "19.90" : "20.00";
    ASSERT_OK(db_->set("k" + std::to_string(number),
                       R"({"p":)" + p + R"(,"q":)" + std::to_string(number) + ".50}"));
  }
  Grouping grouping;
  grouping.by = {"p"};
  grouping.values.push_back({Aggregate::Kind::kMaximum, "q", "most"});
  for (const char* const plan : {"scan", "index by_p"}) {
    EXPECT_EQ(values_in(db_->distinct("", "p", "", {.plan = plan})), (Texts{"19.90", "20.00"}));
    EXPECT_EQ(values_in(db_->group("", grouping, "", {.plan = plan})),
              (Texts{R"({"p":19.90,"most":298.50})", R"({"p":20.00,"most":299.50})"}));
  }
}

TEST_F(KeptText, AResumeTokenDoesNotDependOnHowANumberIsWritten) {
  for (const char* const key : {"a", "b"}) ASSERT_OK(db_->set(key, R"({"p":2})"));
  const DocumentRange first = db_->find("", "p > 1.5", {.limit = 1});
  EXPECT_EQ(keys_in(first), Texts{"a"});
  EXPECT_EQ(keys_in(db_->find("", "p > 1.50", {.after = first.resume_token()})), Texts{"b"});
}

using LoneSurrogates = SimulatedDatabaseTest;

TEST_F(LoneSurrogates, AreFoundAndToldApartWithEveryPlan) {
  ASSERT_OK(db_->create_index("by_s", {.fields = {"s"}, .unique = true}));
  ASSERT_OK(db_->set("a", R"({"n":1,"s":"x\ud83d"})"));
  ASSERT_OK(db_->set("b", R"({"n":1,"s":"x\uD83E","\udc00":2})"));
  EXPECT_CODE(db_->set("c", R"({"s":"x\uD83D"})"), kDuplicate);
  EXPECT_EQ(db_->count_where("", "n = 1").value(), 2u);
  for (const char* const plan : {"scan", "index by_s"}) {
    EXPECT_EQ(keys_in(db_->find("", R"(s = "x\ud83e")", {.plan = plan})), Texts{"b"});
    EXPECT_EQ(keys_in(db_->find("", "s matches /^x.$/", {.plan = plan})), (Texts{"a", "b"}));
    EXPECT_EQ(values_in(db_->distinct("", "s", "", {.plan = plan})),
              (Texts{R"("x\ud83d")", R"("x\ud83e")"}));
    EXPECT_OK(db_->explain("", R"(s = "x\ud83e")", {.plan = plan}));
  }
  expect_verified();
}

using HugeDocuments = SimulatedDatabaseTest;

TEST_F(HugeDocuments, OtherFieldsWorkAndTheHugeOneIsRefused) {
  const std::string numbers = "[" + repeated_text("1,", kMaximumJsonValues) + "1]";
  ASSERT_OK(db_->create_index("by_tag", {.fields = {"tags"}}));
  ASSERT_OK(db_->set("k", R"({"tags":["a"],"numbers":)" + numbers + "}"));
  ASSERT_OK(db_->update("k", Update().append("tags", R"("b")")));
  EXPECT_EQ(documents_in(db_->find("", R"(tags = "b")", {.fields = {"tags"}, .plan = "scan"})),
            Texts{R"({"tags":["a","b"]})"});
  EXPECT_TRUE(db_->get_path("k", "numbers").value() == numbers);

  const Status refused = db_->count_where("", "numbers = 2").status();
  EXPECT_CODE(refused, kTooLarge);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("key 'k'"));
  ASSERT_OK(db_->update("k", Update().unset("numbers")));
  EXPECT_EQ(db_->get("k").value(), R"({"tags":["a","b"]})");

  ASSERT_OK(db_->set("array", numbers));
  EXPECT_EQ(db_->count_where("", "n is missing").value(), 2u);
}

using FilterLimits = SimulatedDatabaseTest;

TEST_F(FilterLimits, AWidePatternIsRefusedBeforeItRuns) {
  const std::string filter = "s matches /" + repeated_text("(?:a?){1000}", 30) + "b/";
  EXPECT_CODE(db_->count_where("", filter), kTooLarge);
  EXPECT_CODE(db_->create_index("i", {.fields = {"n"}, .where = filter}), kTooLarge);
  const std::string many = numbered_list(R"({"s":{"$regex":"\\pL{20}#"}})", 5000);
  EXPECT_CODE(db_->count_where("", R"({"$or":[)" + many + "]}"), kTooLarge);
}

TEST_F(FilterLimits, WidePatternsThatAreFastWorkOnLongStrings) {
  const std::string text = repeated_text("some words 0f3a ", 64'000) + "ann@example.org";
  ASSERT_OK(db_->set("k", R"({"t":")" + text + R"(","l":[{"t":")" + text + R"("}]})"));
  const std::string address = " matches /[a-z0-9._]{1,64}@[a-z0-9.-]{1,255}/";
  EXPECT_EQ(db_->count_where("", "t" + address).value(), 1u);
  EXPECT_EQ(db_->count_where("", "any l (t" + address + ")").value(), 1u);
  EXPECT_EQ(db_->count_where("", "t matches /[0-9a-f]{100}x/").value(), 0u);
}

TEST_F(FilterLimits, SlowPatternsAreRefusedForEachDocument) {
  const std::string text = repeated_text("a", 200'000);
  const std::string wide = " matches /" + repeated_text("(?:a?){1000}", 9) + "b/";
  ASSERT_OK(db_->set("k", R"({"short":"ab","long":")" + text + R"("})"));
  EXPECT_CODE(db_->count_where("", "long" + wide), kTooLarge);
  EXPECT_EQ(db_->count_where("", "long exists and short" + wide).value(), 1u);
  std::string words = numbered_list("keyword#", 200);
  std::replace(words.begin(), words.end(), ',', '|');
  EXPECT_EQ(db_->count_where("", "long matches /" + words + R"(|\pL+$/)").value(), 1u);

  ASSERT_OK(db_->create_index("i", {.prefix = "i", .fields = {"n"}, .where = "long" + wide}));
  EXPECT_CODE(db_->set("i1", R"({"long":")" + text + R"("})"), kTooLarge);
}

TEST_F(FilterLimits, ManyEqualitiesCountAsOneCondition) {
  Batch batch;
  for (int number = 0; number < 3000; ++number) {
    batch.set(std::to_string(number), R"({"n":)" + std::to_string(number * 10) + "}");
  }
  ASSERT_OK(db_->write(batch));
  const auto count = [&](const std::string& name, std::string_view branch, int branches) {
    return db_->count_where("", "{\"" + name + "\":[" + numbered_list(branch, branches) + "]}");
  };
  EXPECT_EQ(count("$or", R"({"n":#})", 20'000).value(), 2000u);
  EXPECT_EQ(count("$and", R"({"n":{"$ne":#}})", 20'000).value(), 1000u);
  EXPECT_CODE(count("$or", R"({"n":{"$gt":#}})", 20'000), kTooLarge);
  // Within the limit on conditions, but not for so many documents.
  const Status many = count("$or", R"({"n":{"$gt":-#}})", 9000).status();
  EXPECT_CODE(many, kTooLarge);
  EXPECT_THAT(std::string(many.message()), HasSubstr("at most 2222 documents"));
  EXPECT_EQ(count("$or", R"({"n":{"$gt":-#}})", 5000).value(), 3000u);
}

TEST_F(FilterLimits, ConditionsTimesValuesIsLimitedForEachDocument) {
  ASSERT_OK(db_->set("k", R"({"l":[)" + repeated_text("1,", 100'000) + "1]}"));
  const std::string branches = numbered_list(R"({"$":{"$lt":-#}})", 900);
  EXPECT_CODE(db_->count_where("", R"({"l":{"$elemMatch":{"$or":[)" + branches + "]}}}"),
              kTooLarge);
}

}  // namespace
}  // namespace ashlar::document_limits_test
