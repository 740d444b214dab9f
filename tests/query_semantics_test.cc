// Paths of digits, updates and refusals through the public API, with and without indexes.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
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

  std::string first_token(std::string_view filter, QueryOptions options) {
    options.limit = 1;
    const auto range = database_->find("", filter, options);
    EXPECT_EQ(range.to_vector().size(), 1u);
    return range.resume_token();
  }

  std::string projected(std::string_view document, const QueryOptions& options) {
    set("p", document);
    return database_->find("p", "", options).to_vector().at(0).second;
  }

  std::string updated(std::string_view document, std::string_view update) {
    set("u", document);
    EXPECT_OK(database_->update_where("u", "{}", update));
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

TEST_F(QuerySemanticsTest, UpdateOperators) {
  const std::array<const char*, 3> cases[] = {
      {R"({"t":[1,"a"]})", R"({"$addToSet":{"t":{"$each":[1.0,2.50,2.5,[1]]},"u":[1]}})",
       R"({"t":[1,"a",2.50,[1]],"u":[[1]]})"},
      {R"({"t":[1,[1],2,1.0]})", R"({"$pull":{"t":1,"none.x":1}})", R"({"t":[[1],2]})"},
      {R"({"t":[1,[1,7],9,"z"]})", R"({"$pull":{"t":{"$gt":5}}})", R"({"t":[1,"z"]})"},
      {R"({"t":[{"a":1,"b":2},{"a":2},3]})", R"({"$pull":{"t":{"a":{"$ne":2}}}})",
       R"({"t":[{"a":2},3]})"},
      {R"({"t":[{"a":1},{"a":2}]})", R"({"$pullAll":{"t":[{"a":2},{}]}})", R"({"t":[{"a":1}]})"},
      {R"({"t":[1,2],"u":[1,2],"v":[]})", R"({"$pop":{"t":1,"u":-1,"v":1,"w":1}})",
       R"({"t":[1],"u":[2],"v":[]})"},
      {R"({"t":[1]})", R"({"$addToSet":{"t":{"$each":[2],"$unless":[]}}})", R"({"t":[1,2]})"},
      {R"({"t":[1,2]})", R"({"$push":{"t":{"$slice":-3,"$each":[3,4]}}})", R"({"t":[2,3,4]})"},
      {R"({"t":[1,2]})", R"({"$push":{"t":{"$each":[0],"$position":-1,"$slice":2}}})",
       R"({"t":[1,0]})"},
      {R"({"t":[{"n":1},{}]})", R"({"$push":{"t":{"$each":[{"n":2}],"$sort":{"n":-1}}}})",
       R"({"t":[{"n":2},{"n":1},{}]})"},
      {R"({"a":{"n":1.50},"b":0,"c":0})", R"({"$rename":{"a":"b","no":"c"},"$mul":{"b.n":2}})",
       R"({"b":{"n":3.0},"c":0})"},
      {R"({"a":5,"b":5.0,"c":null})", R"({"$min":{"a":4.50,"b":5,"c":1,"d":1}})",
       R"({"a":4.50,"b":5.0,"c":null,"d":1})"},
      {R"({"a":{"n":5},"b":null})", R"({"$max":{"a":{"n":4},"b":1}})", R"({"a":{"n":5},"b":1})"},
      {R"({"a":3,"b":19.90})", R"({"$mul":{"a":-4,"b":1,"c":7}})", R"({"a":-12,"b":19.90,"c":0})"},
      {R"({"t":[{"u":[1,2]},{"u":[]}]})", R"({"$inc":{"t.$[].u.$[]":1,"t.$[].n":1}})",
       R"({"t":[{"u":[2,3],"n":1},{"u":[],"n":1}]})"},
      {R"({"t":[1,2],"u":[{"a":1}]})", R"({"$unset":{"t.$[]":1,"u.$[].a":1}})",
       R"({"t":[null,null],"u":[{}]})"},
      {"{}", R"({"$set":{"$['a.$[]']":1},"$setOnInsert":{"b":1}})", R"({"a.$[]":1})"}};
  for (const auto& [document, update, result] : cases) {
    EXPECT_EQ(updated(document, update), result) << update;
  }
}

TEST_F(QuerySemanticsTest, ArithmeticKeepsDigitsThatADoubleWouldLose) {
  const auto computed = [&](const std::string& number, const char* name, const char* operand) {
    set("n", number);
    const Status status = database_->update(
        "n", Update().operators(std::string("{\"") + name + "\":{\"$\":" + operand + "}}"));
    return status.ok() ? database_->get("n").value() : "refused";
  };
  EXPECT_EQ(computed("12345678901234567.89", "$inc", "0.11"), "12345678901234568.00");
  EXPECT_EQ(computed("1.234567890123456789", "$inc", "-2"), "-0.765432109876543211");
  EXPECT_EQ(computed("9007199254740993", "$inc", "0.5"), "9007199254740993.5");
  EXPECT_EQ(computed("1.234567890123456789", "$mul", "-1e3"), "-1234.567890123456789");
  EXPECT_EQ(computed("1.234567890123456789", "$mul", "1.234567890123456789"),
            "1.524157875323883675019051998750191");
  EXPECT_EQ(computed("3037000499", "$mul", "3037000499"), "9223372030926249001");
  EXPECT_EQ(computed("0.1", "$inc", "0.2"), "0.3");
  EXPECT_EQ(computed("3037000500", "$mul", "3037000500"), "refused");
  EXPECT_EQ(computed("1e308", "$mul", "10"), "refused");
  EXPECT_EQ(computed("1.234567890123456789e308", "$mul", "10"), "refused");
  EXPECT_EQ(computed("1e-99999999999999999999", "$mul", "1.5"), "refused");
}

TEST_F(QuerySemanticsTest, TheUpdateClassHasTheOperators) {
  const Update update = Update()
                            .upsert()
                            .operators(R"({"$setOnInsert":{"t":[1,2,3,4],"@n":2}})")
                            .pop_first("t")
                            .pop_last("t")
                            .add_to_set("t", "9")
                            .pull("t", R"({"$lt":3})")
                            .multiply("t.$[]", "2")
                            .minimum("low", "1")
                            .maximum("low", "2")
                            .rename("@n", "e-mail");
  ASSERT_OK(database_->update("new", update));
  EXPECT_EQ(database_->get("new").value(), R"({"t":[6,18],"low":2,"e-mail":2})");
  ASSERT_OK(database_->update("new", update));
  EXPECT_EQ(database_->get_path("new", "t").value(), "[18]");
  EXPECT_EQ(database_->get_path("new", "e-mail").value(), "2");
}

TEST_F(QuerySemanticsTest, UpdatesThatWouldTakeTooMuchAreRefused) {
  std::string elements = "0";
  std::string conditions = R"({"n":0})";
  for (int i = 1; i < 20'000; ++i) elements += ",0";
  for (int i = 1; i < 6000; ++i) conditions += R"(,{"n":{"$gt":)" + std::to_string(i) + "}}";
  const std::string document = R"({"t":[)" + elements + R"(],"o":{"p":{}}})";
  set("d", document);
  std::string deep = "a";
  for (int i = 1; i < 255; ++i) deep += ".a";
  for (const Update& update :
       {Update().set("t.$[]", '"' + std::string(100'000, 'x') + '"'),
        Update().pull("t", R"({"$or":[)" + conditions + "]}"), Update().rename("o", deep)}) {
    EXPECT_CODE(database_->update("d", update), kTooLarge);
  }
  EXPECT_EQ(database_->get("d").value(), document);
}

TEST_F(QuerySemanticsTest, AnUpsertInsertsTheEqualitiesOfItsFilter) {
  std::string key;
  QueryOptions options{.upsert = true, .upserted_key = &key};
  const char* const filter = "a.0 = 1.50 and b in (2) and c != 3 and (d = 1 or d is missing)";
  const char* const update = R"({"$inc":{"n":1},"$setOnInsert":{"first":true}})";
  EXPECT_EQ(database_->update_where("u:", filter, update, options).value(), 1u);
  const std::string generated = key;
  EXPECT_EQ(generated.size(), 26u);
  EXPECT_EQ(database_->update_where("u:", filter, update, options).value(), 1u);
  EXPECT_EQ(key, "");
  EXPECT_EQ(database_->get(generated).value(), R"({"a":{"0":1.50},"b":2,"n":2,"first":true})");

  ASSERT_OK(database_->update_where("u:", R"({"_id":7})", R"({"x":1})", options));
  EXPECT_EQ(database_->get("u:7").value(), R"({"_id":7,"x":1})");
  EXPECT_CODE(database_->update_where("u:", "_id = 7 and x = 2", update, options), kDuplicate);
  for (const char* const wrong : {"x = 2 and x = 3", "x = {} and x.y = 3", "_id = [1]"}) {
    EXPECT_CODE(database_->update_where("u:", wrong, update, options), kInvalidArgument);
  }
  EXPECT_CODE(database_->update_where("u:", "{}", update, {.skip = 5, .upsert = true}),
              kInvalidArgument);
  options.upsert_key = "other";
  EXPECT_CODE(database_->update_where("u:", "false", update, options), kInvalidArgument);
  EXPECT_EQ(keys("").size(), 2u);
}

TEST_F(QuerySemanticsTest, LikeMatchesWholeStrings) {
  set("a", R"({"s":"Åsa","like":1})");
  set("b", R"({"s":"50% (a_b)\nx"})");
  set("c", R"({"s":["","asa"]})");
  set("d", R"({"s":5})");
  const std::pair<const char*, Strings> cases[] = {{"s like '_sa'", {"a", "c"}},
                                                   {"s like 'sa'", {}},
                                                   {"s ILIKE 'åS%'", {"a"}},
                                                   {"s like '%'", {"a", "b", "c"}},
                                                   {"s like ''", {"c"}},
                                                   {"s not like '%s%'", {"b", "d"}},
                                                   {R"(s like '%\%%(a\_b)_x')", {"b"}},
                                                   {"s like '_!_%' escape '!'", {}},
                                                   {"s like '.sa'", {}},
                                                   {"s like '50!%%' escape '!'", {"b"}},
                                                   {"like = 1", {"a"}}};
  ASSERT_OK(database_->create_index("s", {.fields = {"s"}}));
  for (const auto& [filter, found] : cases) {
    EXPECT_EQ(keys(filter, {.plan = "scan"}), found) << filter;
    EXPECT_EQ(keys(filter, {.plan = "index s"}), found) << filter;
  }
  for (const char* wrong : {"s like 5", "s like 'a!' escape '!'", "s like 'a' escape 'ab'"}) {
    EXPECT_CODE(database_->count_where("", wrong), kInvalidArgument);
  }
}

TEST_F(QuerySemanticsTest, ARemainderHasTheSignOfTheNumber) {
  set("a", R"({"n":-7})");
  set("b", R"({"n":[2,7.9]})");
  set("c", R"({"n":-9223372036854775808})");
  set("d", R"({"n":18446744073709551615})");
  set("e", R"({"n":["3",1e300]})");
  EXPECT_EQ(keys(R"({"n":{"$mod":[4.5,3]}})"), (Strings{"b", "d"}));
  EXPECT_EQ(keys("n mod -4 = -3"), Strings{"a"});
  EXPECT_EQ(keys("n % -1 != 0"), Strings{"e"});
  for (const char* wrong :
       {"n % 0 = 0", "n % 2 > 0", R"({"n":{"$mod":[2]}})", R"({"n":{"$mod":["2",0]}})"}) {
    EXPECT_CODE(database_->count_where("", wrong), kInvalidArgument);
  }
}

TEST_F(QuerySemanticsTest, ACollationOrdersNames) {
  set("1", R"({"name":"Zoe"})");
  set("2", R"({"name":"adam"})");
  set("3", R"({"name":"Ärla"})");
  EXPECT_EQ(keys("", {.sort = {"name"}}), (Strings{"1", "2", "3"}));
  EXPECT_EQ(keys("", {.sort = {"name"}, .collation = "en_US"}), (Strings{"2", "3", "1"}));
  ASSERT_OK(database_->create_index("sv", {.fields = {"name"}, .collation = "sv"}));
  const QueryOptions swedish{.sort = {"name"}, .plan = "index sv", .collation = "sv"};
  EXPECT_EQ(keys("", swedish), (Strings{"2", "1", "3"}));
  EXPECT_EQ(database_->explain("", "", swedish).value().text.find("sort"), std::string::npos);
  EXPECT_EQ(keys("", {.sort = {"name"}, .plan = "index sv", .collation = "de"}),
            (Strings{"2", "3", "1"}));
  const std::string token = first_token("", swedish);
  EXPECT_CODE(database_->find("", "", {.sort = {"name"}, .after = token}).status(),
              kInvalidArgument);
  EXPECT_CODE(database_->find("", "", {.collation = "no such"}).status(), kInvalidArgument);
}

TEST_F(QuerySemanticsTest, IndexesTakeEveryFieldThatFiltersDo) {
  set("a", R"({"e-mail":["x"],"first name":"x","@type":{"in-use":"x"},"y":{"2023-01":"x"}})");
  set("b", "{}");
  const std::pair<const char*, const char*> cases[] = {{"e-mail", "e-mail = 'x'"},
                                                       {"e-mail.0", R"({"e-mail.0":"x"})"},
                                                       {"$.e-mail[0]", "e-mail[0] = 'x'"},
                                                       {"first name", R"({"first name":"x"})"},
                                                       {"@type.in-use", "$['@type'].in-use = 'x'"},
                                                       {"y.2023-01", "y.2023-01 = 'x'"}};
  for (const auto& [field, filter] : cases) {
    ASSERT_OK(database_->create_index("i", {.fields = {field}}));
    EXPECT_EQ(keys(filter, {.plan = "index i"}), Strings{"a"}) << field;
    EXPECT_EQ(database_->explain("", filter, {.plan = "index i"}).value().text.find("all of it"),
              std::string::npos);
    ASSERT_OK(database_->drop_index("i"));
  }
  for (const char* field : {"", "a..b", "a.$", "a.$[]", "a.*"}) {
    EXPECT_CODE(database_->create_index("i", {.fields = {field}}), kInvalidArgument);
  }
  EXPECT_EQ(keys("not-found != 1 and in-use is missing"), (Strings{"a", "b"}));
  EXPECT_CODE(database_->count_where("", "age-1 != 17"), kInvalidArgument);
}

TEST_F(QuerySemanticsTest, AllStartsFromTheRarestValue) {
  ASSERT_OK(database_->create_index("tags", {.fields = {"kind", "tags"}}));
  for (int i = 0; i < 1200; ++i) {
    const std::string tags = i % 100 == 0 ? R"(,"b","c")" : i % 10 == 0 ? R"(,"c")" : "";
    set("d" + std::to_string(i), R"({"kind":1,"tags":["a")" + tags + "]}");
  }
  for (const bool is_flushed : {false, true}) {
    if (is_flushed) {
      ASSERT_OK(database_->compact());
    }
    for (const char* filter :
         {R"({"kind":1,"tags":{"$all":["a","c","b"]}})",
          "kind = 1 and tags contains 'c' and tags = 'b' and tags contains 'a'"}) {
      const Explanation explanation = database_->explain("", filter).value();
      EXPECT_NE(explanation.text.find(" 12 documents read"), std::string::npos) << explanation.text;
    }
  }
}

TEST_F(QuerySemanticsTest, PagesOfAllKeepTheirValueWhenAnotherBecomesRarer) {
  ASSERT_OK(database_->create_index("tags", {.fields = {"tags"}}));
  const auto add = [&](const std::string& name, int count, const char* tags) {
    for (int i = 0; i < count; ++i)
      set(name + std::to_string(i), std::string(R"({"tags":)") + tags + "}");
    ASSERT_OK(database_->compact());
  };
  add("both", 3, R"(["a","b"])");
  add("a", 100, R"(["a"])");
  const char* const filter = "tags contains all ('a', 'b')";
  const std::string token = first_token(filter, {.plan = "index tags"});
  add("b", 1000, R"(["b"])");
  EXPECT_EQ(keys(filter, {.after = token}), (Strings{"both1", "both2"}));
}

TEST_F(QuerySemanticsTest, UnsupportedUpdatesAreRefusedAndChangeNothing) {
  const std::string document = R"({"t":[1],"rows":[{"n":1}]})";
  set("d", document);
  const std::pair<const char*, const char*> cases[] = {
      {R"({"$push":{"t":{"$each":2}}})", "$each takes an array"},
      {R"({"$push":{"new":{"$slice":1}}})", "need $each"},
      {R"({"$push":{"t":{"$each":[],"$slice":1.5}}})", "$slice takes an integer"},
      {R"({"$push":{"t":{"$each":[],"$sort":{}}}})", "$sort takes"},
      {R"({"$push":{"t":{"$each":[],"x":1}}})", "unknown modifier x"},
      {R"({"$addToSet":{"t":{"$each":[],"$slice":1}}})", "modifiers are $each and $unless"},
      {R"({"$addToSet":{"rows.0":2}})", "an object, not an array"},
      {R"({"$pull":{"t":{"$near":1}}})", "unknown operator $near"},
      {R"({"$pull":{"t.0":1}})", "a number, not an array"},
      {R"({"$pullAll":{"t":1}})", "takes an array"},
      {R"({"$mul":{"t":2}})", "an array, not a number"},
      {R"({"$mul":{"x":"2"}})", "not a number"},
      {R"({"$rename":{"t":"t.u"}})", "inside the other"},
      {R"({"$rename":{"t":1}})", "as a string"},
      {R"({"$rename":{"rows.0.n":"n"}})", "into an array"},
      {R"({"$rename":{"t":"rows.0.t"}})", "into an array"},
      {R"({"$rename":{"rows.$[].n":"m"}})", "into an array"},
      {R"({"$set":{"none.$[]":1}})", "no array for $[]"},
      {R"({"$set":{"t.$[].n":1}})", "a number, not an object"},
      {R"({"$set":{"a":1,"new.$.n":1}})", "positional"},
      {R"({"$unset":{"rows.$":1}})", "positional"},
      {R"({"$inc":{"rows.$[].$.n":1}})", "positional"},
      {R"({"$set":{"rows.$[row].n":1}})", "positional"},
      {R"({"$set":{"$inc":{"n":1}}})", "starts with $"},
      {R"({"$bit":{"t":{"or":2}}})", "unknown operator $bit"},
      {R"({"stats":{"n":{"$inc":1}}})", "inside a merge patch"},
      {R"([{"$set":{"a":1}}])", "not an object"},
      {R"({"$sequence":[{"$set":{"a":1}},{"$pop":{"t":2}}]})", "-1 for the first"},
      {R"({"$sequence":[],"$set":{"a":1}})", "stands alone"}};
  for (const auto& [update, message] : cases) {
    const Status status = database_->update_where("", "{}", update).status();
    EXPECT_CODE(status, kInvalidArgument);
    EXPECT_NE(status.message().find(message), std::string::npos) << update << status.to_string();
    EXPECT_EQ(database_->get("d").value(), document);
  }
  EXPECT_CODE(database_->update_where("", "false", R"({"$inc":{"n":"1"}})"), kInvalidArgument);
}

}  // namespace
}  // namespace ashlar
