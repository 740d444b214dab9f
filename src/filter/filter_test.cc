#include "filter/filter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "document/json_text.h"

namespace ashlar {
namespace {

Filter filter_of(std::string_view text) {
  auto filter = Filter::parse(text);
  EXPECT_TRUE(filter.ok()) << text << "\n" << filter.status().to_string();
  return filter.value_or(Filter(make_not(make_true())));
}

// Whether the filter matches the document; both its spellings must agree.
bool holds(std::string_view filter, std::string_view document) {
  const auto value = parse_json(document);
  EXPECT_TRUE(value.ok()) << document;
  const Filter parsed = filter_of(filter);
  const bool result = parsed.matches(*value);
  EXPECT_EQ(filter_of(parsed.to_text()).matches(*value), result) << parsed.to_text();
  EXPECT_EQ(filter_of(parsed.to_json()).matches(*value), result) << parsed.to_json();
  return result;
}

TEST(Filter, OfNoTextMatchesEverything) {
  EXPECT_TRUE(filter_of("").matches_everything());
  EXPECT_TRUE(filter_of(" \n").matches_everything());
  EXPECT_TRUE(filter_of("{}").matches_everything());
  EXPECT_TRUE(holds("true", "5"));
  EXPECT_FALSE(holds("false", "5"));
}

TEST(Filter, ComparesNumbersByValue) {
  EXPECT_TRUE(holds("a = 1", R"({"a": 1.0})"));
  EXPECT_TRUE(holds("a > 9007199254740992", R"({"a": 9007199254740993})"));
  EXPECT_FALSE(holds("a >= 9007199254740993", R"({"a": 9007199254740992.0})"));
}

TEST(Filter, ComparesWithinOneClassOnly) {
  EXPECT_FALSE(holds("a > 1", R"({"a": "2"})"));
  EXPECT_FALSE(holds("a < \"x\"", R"({"a": 2})"));
  EXPECT_FALSE(holds("a >= true", R"({"a": 1})"));
  EXPECT_FALSE(holds("a < 5", "{}"));
  EXPECT_FALSE(holds("a < 5", R"({"a": null})"));
  EXPECT_TRUE(holds("a != 1", R"({"a": "1"})"));
}

TEST(Filter, AnArrayMatchesAsAWholeOrByAnElement) {
  EXPECT_TRUE(holds("a = 2", R"({"a": [1, 2]})"));
  EXPECT_TRUE(holds("a = [1, 2]", R"({"a": [1, 2]})"));
  EXPECT_TRUE(holds("a = [1, 2]", R"({"a": [[1, 2], 3]})"));
  EXPECT_FALSE(holds("a = 2", R"({"a": [[1, 2], 3]})"));
  EXPECT_FALSE(holds("a != 2", R"({"a": [1, 2]})"));
  EXPECT_TRUE(holds("a != 3", R"({"a": [1, 2]})"));
}

TEST(Filter, DifferentElementsMayFulfilAConjunction) {
  EXPECT_TRUE(holds("a > 5 and a < 3", R"({"a": [1, 9]})"));
  EXPECT_FALSE(holds("any a ($ > 5 and $ < 9)", R"({"a": [1, 9]})"));
  EXPECT_TRUE(holds("any a ($ > 5 and $ < 9)", R"({"a": [1, 7]})"));
}

TEST(Filter, APathLooksIntoTheObjectsOfArrays) {
  const std::string_view document = R"({"items": [{"n": 1, "s": "x"}, {"n": 5}, 7]})";
  EXPECT_TRUE(holds("items.n = 5", document));
  EXPECT_TRUE(holds("items.n = 1 and items.n = 5", document));
  EXPECT_FALSE(holds("items.n = 7", document));
  EXPECT_TRUE(holds("items[1].n = 5", document));
  EXPECT_TRUE(holds("items.1.n = 5", document));
  EXPECT_TRUE(holds("items[-1] = 7", document));
  EXPECT_TRUE(holds("any items (n = 1 and s = \"x\")", document));
  EXPECT_FALSE(holds("any items (n = 5 and s = \"x\")", document));
}

TEST(Filter, MissingCountsAsNull) {
  EXPECT_TRUE(holds("a = null", "{}"));
  EXPECT_TRUE(holds("a in (1, null)", "{}"));
  EXPECT_TRUE(holds("a <= null", "{}"));
  EXPECT_FALSE(holds("a < null", "{}"));
  EXPECT_FALSE(holds("a != null", "{}"));
  EXPECT_TRUE(holds("a.b = null", R"({"a": [{"b": 1}, {"c": 2}]})"));
  EXPECT_FALSE(holds("a.b = null", R"({"a": [{"b": 1}, 2]})"));
}

TEST(Filter, AnArrayWithoutObjectsHasNoValueOnAPath) {
  for (const char* const document : {R"({"a": []})", R"({"a": [1, [{"b": 2}]]})"}) {
    EXPECT_FALSE(holds("a.b = null", document));
    EXPECT_FALSE(holds("a.b in (null, 2)", document));
    EXPECT_FALSE(holds("a.5 = null", document));
    EXPECT_TRUE(holds("a.b != null", document));
    EXPECT_TRUE(holds("a.b is missing", document));
    EXPECT_FALSE(holds("a.b is not null", document));
  }
  EXPECT_TRUE(holds("a.b = null", R"({"a": 1})"));
  EXPECT_TRUE(holds("a = null", "[]"));
}

TEST(Filter, ContainsSearchesStringsButNotTheElementsOfArrays) {
  constexpr char kLamp[] = R"({"a": "desk lamp"})";
  EXPECT_TRUE(holds("a contains 'lamp'", kLamp));
  EXPECT_TRUE(holds(R"({"a": {"$contains": "lamp"}})", kLamp));
  EXPECT_TRUE(holds("a contains all ('lamp', 'desk')", kLamp));
  EXPECT_FALSE(holds("a contains all ('lamp', 'bed')", kLamp));
  EXPECT_FALSE(holds("a not contains 'lamp'", kLamp));
  EXPECT_FALSE(holds(R"({"a": {"$all": ["lamp"]}})", kLamp));
  EXPECT_FALSE(holds("a contains 'lamp'", R"({"a": ["desk lamp"]})"));
  EXPECT_TRUE(holds("a contains 'lamp'", R"({"a": ["desk", "lamp"]})"));
  EXPECT_TRUE(holds("any a ($ contains 'lamp')", R"({"a": ["desk lamp"]})"));
}

TEST(Filter, TimesAreInstantsAndOtherOperandsMeanTheText) {
  constexpr char kDocument[] = R"({"at": "2026-05-05T01:00:00+02:00"})";
  for (const char* const filter :
       {"at = '2026-05-04T23:00:00Z'", "at in (1, '2026-05-04 23:00:00.000Z')",
        "at < '2026-05-04T23:00:00.0001Z'", "at >= '2026-05-05'", "at starts with '2026-05-05T01'"})
    EXPECT_TRUE(holds(filter, kDocument)) << filter;
  EXPECT_FALSE(filter_of("$key = '2026-05-04T23:00Z'").matches({}, "2026-05-04T23:00:00.000Z"));
}

TEST(Filter, IsNotNullNeedsAValue) {
  for (const char* const filter :
       {"a.b is not null", "a.b IS NOT NULL", "not not a.b is not null"}) {
    EXPECT_FALSE(holds(filter, "{}"));
    EXPECT_FALSE(holds(filter, R"({"a": {}})"));
    EXPECT_FALSE(holds(filter, R"({"a": {"b": null}})"));
    EXPECT_TRUE(holds(filter, R"({"a": {"b": false}})"));
  }
  EXPECT_FALSE(holds("any a (b is not null)", R"({"a": [{}, {"b": null}, 1]})"));
  EXPECT_TRUE(holds(R"({"a": {"$not": {"$type": "null"}}})", "{}"));
}

TEST(Filter, DigitsNameAMemberOrAnElement) {
  const std::string_view document = R"({"hits": {"404": {"n": 3}, "007": 1, "12345678901": 2},
                                        "7": "x", "years": [{"1999": 1}, {"1": 5}]})";
  EXPECT_TRUE(holds("hits.404.n = 3", document));
  EXPECT_TRUE(holds(R"({"hits.404.n": 3})", document));
  EXPECT_TRUE(holds(R"({"$.hits.404.n": 3})", document));
  EXPECT_FALSE(holds(R"({"hits.404": {"$exists": false}})", document));
  EXPECT_TRUE(holds("hits.007 = 1 and hits.12345678901 = 2", document));
  EXPECT_TRUE(holds(R"({"7": "x"})", document));
  EXPECT_TRUE(holds("7 = 'x' and $.7 != 7", document));
  EXPECT_TRUE(holds("years.1999 = 1 and years.0.1999 = 1", document));
  EXPECT_TRUE(holds(R"(years.1 = 5 and years.1 = {"1": 5})", document));
  EXPECT_TRUE(holds("any years ($.1999 = 1)", document));
  EXPECT_FALSE(holds("years.1 = null", document));
  EXPECT_FALSE(holds("years['0'] exists", document));
}

TEST(Filter, AComparisonOfTwoNumbersIsRefused) {
  for (const char* const filter : {"1 = 1", "1 != 1", "1.5 > 1", "1 not in (1, 2)"}) {
    EXPECT_THAT(Filter::parse(filter).status().message(), testing::HasSubstr("not a number"));
  }
}

TEST(Filter, AnArraySelectedByPositionIsComparedAsAWhole) {
  const std::string_view document = R"({"grid": [[5, 6], [7]]})";
  EXPECT_FALSE(holds("grid.0 = 6", document));
  EXPECT_TRUE(holds("grid.0 = [5, 6] and grid.0.1 = 6 and any grid.0 ($ = 6)", document));
  EXPECT_TRUE(holds("grid.0 = 6", R"({"grid": {"0": [5, 6]}})"));
}

TEST(Filter, PositionsThatAreAlsoNamesTakeBoundedTime) {
  std::string document = "1";
  std::string path = "$";
  for (int level = 0; level < 100; ++level) {
    document = R"([{"0":)" + document + "}]";
    path += ".0.0";
  }
  EXPECT_FALSE(Filter::parse(path + " = 2")->matches(*parse_json(document)));
}

TEST(Filter, ConditionsOnFieldsOfAnElementSkipScalars) {
  EXPECT_FALSE(holds(R"({"a": {"$elemMatch": {"b": {"$ne": 1}}}})", R"({"a": ["x", null]})"));
  EXPECT_FALSE(holds("any a (b is missing)", R"({"a": [{"b": 1}, 2]})"));
  EXPECT_TRUE(holds("any a (b is missing)", R"({"a": [{"b": 1}, {}]})"));
  EXPECT_FALSE(holds(R"({"a": {"$elemMatch": {}}})", R"({"a": [1]})"));
  EXPECT_TRUE(holds("any a (true)", R"({"a": [1]})"));
  EXPECT_TRUE(holds("any a ($ != 2)", R"({"a": [1]})"));
}

TEST(Filter, OperatorsInListsAreRefused) {
  for (const char* const filter :
       {R"({"a": {"$in": [1, {"$regex": "x"}]}})", R"({"a": {"$nin": [{"$gt": 1}]}})",
        R"({"a": {"$all": [{"$size": 1}]}})", R"({"a": {"$all": [1, {"$elemMatch": {"b": 1}}]}})",
        R"(a not in ({"$regex": "x"}))", R"(a contains {"$gt": 1})"}) {
    EXPECT_THAT(Filter::parse(filter).status().message(), testing::HasSubstr("not the operator $"));
  }
}

TEST(Filter, OperatorsUnderNeAreRefused) {
  EXPECT_THAT(Filter::parse(R"({"a": {"$ne": {"$regex": "x"}}})").status().message(),
              testing::HasSubstr("$not"));
  EXPECT_EQ(Filter::parse(R"(a != {"$x": 1})")->to_json(), R"({"a":{"$not":{"$eq":{"$x":1}}}})");
}

TEST(Filter, NumberTypesAreThoseOfMongoDb) {
  const auto types_of = [](const std::string& number) {
    std::string types;
    for (const std::string type : {"int", "long", "double", "decimal"}) {
      if (holds(R"({"$": {"$type": ")" + type + "\"}}", number)) types += type;
    }
    return types;
  };
  EXPECT_EQ(types_of("-2147483648"), "int");
  EXPECT_EQ(types_of("2147483648"), "long");
  EXPECT_EQ(types_of("2.0"), "double");
  EXPECT_EQ(types_of("0.25"), "double");
  EXPECT_EQ(types_of("\"1\""), "");
}

TEST(Filter, TypesAndExistenceTellNullFromMissing) {
  EXPECT_FALSE(holds("a is stored null", "{}"));
  EXPECT_TRUE(holds("a is stored null", R"({"a": null})"));
  EXPECT_TRUE(holds("a is null", "{}"));
  EXPECT_FALSE(holds("not a is null", "{}"));
  EXPECT_TRUE(holds("a is null", R"({"a": null})"));
  EXPECT_TRUE(holds("a exists", R"({"a": null})"));
  EXPECT_TRUE(holds("a is missing", "{}"));
  EXPECT_FALSE(holds("a is not missing", "{}"));
  EXPECT_TRUE(holds("a is integer", R"({"a": 3.0})"));
  EXPECT_FALSE(holds("a is integer", R"({"a": 3.5})"));
  EXPECT_TRUE(holds("a is number", R"({"a": ["x", 1e400]})"));
  EXPECT_TRUE(holds("a is array and a is string", R"({"a": ["x"]})"));
}

TEST(Filter, NegationIsTwoValued) {
  EXPECT_TRUE(holds("a not in (1, 2)", "{}"));
  EXPECT_TRUE(holds("not a > 1", "{}"));
  EXPECT_TRUE(holds("not (not (a = 1))", R"({"a": 1})"));
  EXPECT_TRUE(holds(R"({"$nor": [{"a": 1}, {"b": 1}]})", R"({"a": 2})"));
  EXPECT_FALSE(holds(R"({"$nor": [{"a": 1}, {"b": 1}]})", R"({"b": 1})"));
}

TEST(Filter, ContainsAllAsksForEachValue) {
  EXPECT_TRUE(holds("a contains all (1, 2)", R"({"a": [3, 2, 1]})"));
  EXPECT_FALSE(holds("a contains all (1, 4)", R"({"a": [3, 2, 1]})"));
  EXPECT_FALSE(holds("a contains all ()", R"({"a": [3, 2, 1]})"));
  EXPECT_TRUE(holds("a contains all (1, 1.0, 2)", R"({"a": [2, 2, 1]})"));
  EXPECT_FALSE(holds("a contains all (1, 1.0, 2)", R"({"a": [2, 2, 3]})"));
  EXPECT_TRUE(holds("a contains all (null, null)", "{}"));
  EXPECT_FALSE(holds("a contains all (null, 1)", "{}"));
  EXPECT_TRUE(holds("a contains all ([1], 1)", R"({"a": [1]})"));
  EXPECT_TRUE(holds(R"({"a": {"$all": [{"$elemMatch": {"$gt": 2}}, {"$elemMatch": {"$lt": 2}}]}})",
                    R"({"a": [3, 1]})"));
}

TEST(Filter, AnElementThatIsAnArrayIsNotLookedThrough) {
  EXPECT_FALSE(holds("any a ($ = 1)", R"({"a": [[1]]})"));
  EXPECT_TRUE(holds("any a ($ = [1])", R"({"a": [[1]]})"));
  EXPECT_FALSE(holds("any a (b = 1)", R"({"a": [[{"b": 1}]]})"));
  EXPECT_TRUE(holds("any a (any $ ($ = 1))", R"({"a": [[1]]})"));
}

TEST(Filter, PatternsAreFoundAnywhereInStrings) {
  EXPECT_TRUE(holds("a matches /b+/", R"({"a": "abbc"})"));
  EXPECT_FALSE(holds("a matches /^b/", R"({"a": "abbc"})"));
  EXPECT_TRUE(holds("a matches /B/i", R"({"a": ["x", "abc"]})"));
  EXPECT_TRUE(holds(R"(a matches /x\/y/)", R"({"a": "x/y"})"));
  EXPECT_TRUE(holds("a starts with \"a.\"", R"({"a": "a.b"})"));
  EXPECT_FALSE(holds("a starts with \"a.\"", R"({"a": "abb"})"));
  EXPECT_FALSE(holds("a matches /1/", R"({"a": 1})"));
  EXPECT_TRUE(holds(R"({"a": {"$regex": "^A.B", "$options": "si"}})", R"({"a": "a\nb"})"));
}

TEST(Filter, APatternTellsWhatItsStringsBeginWith) {
  const auto prefix = [](std::string_view source, std::string_view flags = "") {
    const auto pattern = Pattern::compile(source, flags);
    return pattern.ok() ? (*pattern)->literal_prefix() : "error";
  };
  EXPECT_EQ(prefix("^abc"), "abc");
  EXPECT_EQ(prefix("^a\\.b.c"), "a.b");
  EXPECT_EQ(prefix("^abc*"), "ab");
  EXPECT_EQ(prefix("^aé?"), "a");
  EXPECT_EQ(prefix("^ab|c"), "");
  EXPECT_EQ(prefix("^(ab)"), "");
  EXPECT_EQ(prefix("^a\\d"), "a");
  // These stand for nothing, so that a quantifier behind them is about what is before.
  for (const char* const source : {"^ab\\Q\\E*c", "^ab(?i)*c"}) {
    EXPECT_TRUE(Pattern::compile(source, "").value()->is_found_in("ac")) << source;
    EXPECT_EQ(prefix(source), "a") << source;
  }
  EXPECT_EQ(prefix("abc"), "");
  EXPECT_EQ(prefix("^abc", "i"), "");
  EXPECT_EQ(prefix("^abc", "m"), "");
}

TEST(Filter, SizeCountsElements) {
  EXPECT_TRUE(holds("size(a) = 2", R"({"a": [1, [2, 3]]})"));
  EXPECT_FALSE(holds("size(a) = 2", R"({"a": "xy"})"));
  EXPECT_TRUE(holds("size(a) != 2", "{}"));
  EXPECT_TRUE(holds(R"({"a": {"$size": 2.0}})", R"({"a": [1, 2]})"));
  EXPECT_TRUE(holds("size(a) = 2e0", R"({"a": [1, 2]})"));
  EXPECT_FALSE(Filter::parse("size(a) = 1.5").ok());
}

TEST(Filter, TheRootIsAPath) {
  EXPECT_TRUE(holds("$ > 4", "5"));
  EXPECT_TRUE(holds("$ = 2", "[1, 2]"));
  EXPECT_TRUE(holds("$['a b'] = 1", R"({"a b": 1})"));
}

// Both spellings of one filter are the same tree, and writing gives them back.
struct Spellings {
  std::string_view text;
  std::string_view json;
};
class FilterSpellings : public testing::TestWithParam<Spellings> {};

TEST_P(FilterSpellings, MeanTheSame) {
  const Filter text = filter_of(GetParam().text);
  const Filter json = filter_of(GetParam().json);
  EXPECT_TRUE(same_filter(text.root(), json.root())) << text.to_text() << "\n" << json.to_text();
  EXPECT_EQ(text.to_json(), GetParam().json);
  EXPECT_EQ(json.to_text(), GetParam().text);
}

INSTANTIATE_TEST_SUITE_P(
    All, FilterSpellings,
    testing::Values(
        Spellings{"age > 30 and city in (\"Paris\", \"Rome\")",
                  R"({"age":{"$gt":30},"city":{"$in":["Paris","Rome"]}})"},
        Spellings{"age > 18 and age <= 65", R"({"age":{"$gt":18,"$lte":65}})"},
        Spellings{"age > 18 and age > 20", R"({"$and":[{"age":{"$gt":18}},{"age":{"$gt":20}}]})"},
        Spellings{"(a = 1 or b = 2) and c != 3",
                  R"({"$and":[{"$or":[{"a":1},{"b":2}]},{"c":{"$ne":3}}]})"},
        Spellings{"not (a = 1 or b = 2)", R"({"$nor":[{"a":1},{"b":2}]})"},
        Spellings{"not (a = 1 and b = 2)", R"({"$nor":[{"a":1,"b":2}]})"},
        Spellings{"not a > 1", R"({"a":{"$not":{"$gt":1}}})"},
        Spellings{"a exists and b is missing", R"({"a":{"$exists":true},"b":{"$exists":false}})"},
        Spellings{"a is string or a is not number",
                  R"({"$or":[{"a":{"$type":"string"}},{"a":{"$not":{"$type":"number"}}}]})"},
        Spellings{"name matches /^A/i", R"({"name":{"$regex":"^A","$options":"i"}})"},
        Spellings{"name matches \"a/b\"", R"({"name":{"$regex":"a/b"}})"},
        Spellings{"any items (sku = \"x\" and n > 2)",
                  R"({"items":{"$elemMatch":{"sku":"x","n":{"$gt":2}}}})"},
        Spellings{"any scores ($ > 5 and $ < 9)", R"({"scores":{"$elemMatch":{"$gt":5,"$lt":9}}})"},
        Spellings{"any scores ($ = 5)", R"({"scores":{"$elemMatch":{"$eq":5}}})"},
        Spellings{"size(tags) = 2", R"({"tags":{"$size":2}})"},
        Spellings{"tags contains \"a\"", R"({"tags":{"$contains":["a"]}})"},
        Spellings{"tags has all (\"a\")", R"({"tags":{"$all":["a"]}})"},
        Spellings{"tags contains 1", R"({"tags":{"$all":[1]}})"},
        Spellings{"a is stored null", R"({"a":{"$type":"null"}})"},
        Spellings{"a is not stored null", R"({"a":{"$not":{"$type":"null"}}})"},
        Spellings{"a = {\"$x\":1}", R"({"a":{"$eq":{"$x":1}}})"},
        Spellings{"a = {\"x\":2,\"$gt\":1}", R"({"a":{"$eq":{"x":2,"$gt":1}}})"},
        Spellings{"a = {}", R"({"a":{}})"},
        Spellings{"items[0].price = 1", R"({"items.0.price":1})"},
        Spellings{"$['a.b'] = 1", R"({"$['a.b']":1})"}, Spellings{"$['and'] = 1", R"({"and":1})"},
        Spellings{"size = 1 and any = 2", R"({"size":1,"any":2})"}, Spellings{"true", "{}"},
        Spellings{"false", R"({"$nor":[{}]})"}));

TEST(Filter, TextHasShorterAndOtherForms) {
  const auto same = [](std::string_view a, std::string_view b) {
    return same_filter(filter_of(a).root(), filter_of(b).root());
  };
  EXPECT_TRUE(same("a == 1 AND b <> 'x'", "a = 1 and b != \"x\""));
  EXPECT_TRUE(same("a between 1 and 5 and b = 2", "a >= 1 and a <= 5 and b = 2"));
  EXPECT_TRUE(same("exists(a) and not b exists", "a exists and b is missing"));
  EXPECT_TRUE(same("a not contains 1", "not a contains 1"));
  EXPECT_TRUE(same("a = 'it\\'s \"so\"'", R"(a = "it's \"so\"")"));
  EXPECT_TRUE(same("a matches \"^A\"i", "a matches /^A/i"));
  EXPECT_TRUE(same("((a=1))", "a = 1"));
}

// What is wrong is said with its place.
std::string error_of(std::string_view text) {
  const auto filter = Filter::parse(text);
  EXPECT_FALSE(filter.ok()) << text;
  return filter.ok() ? "" : std::string(filter.status().message());
}

TEST(Filter, ErrorsInTextPointAtThePlace) {
  EXPECT_EQ(error_of("age > "),
            "filter: expected a value at line 1, column 7\n  age > \n        ^");
  EXPECT_EQ(error_of("a = 1 and\n  b = 2 c"),
            "filter: expected and, or, or the end at line 2, column 9\n    b = 2 c\n          ^");
  EXPECT_EQ(error_of("a = 1 and"),
            "filter: expected a condition at line 1, column 10\n"
            "  a = 1 and\n           ^");
  EXPECT_NE(error_of("(a = 1").find("expected ')'"), std::string::npos);
  EXPECT_NE(error_of("a in 5").find("expected values in parentheses"), std::string::npos);
  EXPECT_NE(error_of("a = \"x").find("the string has no end"), std::string::npos);
  EXPECT_NE(error_of("a matches /(/").find("regular expression"), std::string::npos);
  EXPECT_NE(error_of("a is nothing").find("expected missing, null"), std::string::npos);
  EXPECT_NE(error_of("a = 01").find("column 5"), std::string::npos);
  EXPECT_NE(error_of("a").find("expected a comparison"), std::string::npos);
  EXPECT_NE(error_of("ü = ?").find("column 5"), std::string::npos);
}

TEST(Filter, ErrorsInJsonNameTheField) {
  EXPECT_EQ(error_of(R"({"age": {"$gtx": 1}})"), "filter: \"age\": unknown operator $gtx");
  EXPECT_NE(error_of(R"({"a": {"$in": 5}})").find("$in takes an array"), std::string::npos);
  EXPECT_NE(error_of(R"({"$or": []})").find("with one at least"), std::string::npos);
  EXPECT_NE(error_of(R"({"a..b": 1})").find("empty name"), std::string::npos);
  EXPECT_NE(error_of(R"({"a": {"$options": "i"}})").find("$options"), std::string::npos);
  EXPECT_NE(error_of(R"({"a": {"$regex": "a", "$options": "q"}})").find("'q'"), std::string::npos);
  EXPECT_NE(error_of("{\"a\": ").find("filter: "), std::string::npos);
  EXPECT_EQ(error_of(R"({"$or": [{"a": 1}, {"total": {"$in": 3}}]})"),
            "filter: \"$or\": \"total\": $in takes an array");
  EXPECT_EQ(error_of(R"({"items": {"$elemMatch": {"n": {"$size": -1}}}})"),
            "filter: \"items\": \"n\": $size takes an integer that is not negative");
}

TEST(Filter, OperatorsInJsonHaveNoOtherNamesBesideThem) {
  const std::string beside = "filter: \"a\": operators beside the name \"x\"";
  EXPECT_EQ(error_of(R"({"a": {"x": 2, "$gt": 1}})"), beside);
  EXPECT_EQ(error_of(R"({"a": {"$gt": 1, "x": 2}})"), beside);
  EXPECT_EQ(error_of(R"({"a": {"$elemMatch": {"x": 2, "$gt": 1}}})"), beside);
  // A list of filters stands beside the fields of an element.
  EXPECT_TRUE(holds(R"({"a": {"$elemMatch": {"x": 2, "$or": [{"y": 1}, {"y": 3}]}}})",
                    R"({"a": [{"x": 2, "y": 3}]})"));
}

TEST(Filter, RefusesWhatIsNestedTooDeep) {
  constexpr int kLevels = 100'000;
  std::string parentheses(kLevels, '(');
  std::string arrays = "a = " + std::string(kLevels, '[');
  std::string negations;
  for (int level = 0; level < kLevels; ++level) negations += "not ";
  for (const auto& text : {parentheses, arrays, negations, negations + "a = 1"}) {
    EXPECT_FALSE(Filter::parse(text).ok());
  }
  std::string json = "1";
  for (int level = 0; level < 120; ++level) json = "{\"a\":{\"$elemMatch\":" + json + "}}";
  EXPECT_FALSE(Filter::parse(json).ok());
}

TEST(Filter, ReadsALongListOfConditions) {
  std::string text = "a = 0";
  for (int number = 1; number < 20'000; ++number) text += " or a = " + std::to_string(number);
  const Filter filter = filter_of(text);
  EXPECT_EQ(filter.root().children.size(), 20'000u);
  EXPECT_TRUE(same_filter(filter_of(filter.to_json()).root(), filter.root()));
}

}  // namespace
}  // namespace ashlar
