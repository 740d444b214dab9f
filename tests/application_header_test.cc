// ashlar/ashlar.h and its conversions. The suite Documents runs
// on ASHLAR_TARGET if that is set; bindings/python/tests/test_cpp.py sets it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <sstream>
#include <thread>
#include <unordered_map>
#include <unordered_set>

#include "ashlar/ashlar.h"
#include "support/document_errors.h"
#include "support/temporary_folder.h"

// A program may specialise this after the header.
template <typename T>
struct nlohmann::adl_serializer<std::optional<T>> {
  static void to_json(json& tree, const std::optional<T>& value) {
    tree = value ? json(*value) : json();
  }
  static void from_json(const json& tree, std::optional<T>& value) {
    value = tree.is_null() ? std::nullopt : std::optional(tree.get<T>());
  }
};

namespace ashlar::application_header_test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

struct User {
  std::string name;
  int age = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(User, name, age)

struct Item {
  unsigned count = 0;
  float weight = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Item, count, weight)

struct Order {
  std::vector<Item> items;
  Time at;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Order, items, at)

class Documents : public testing::Test {
 protected:
  Documents() { db.del_range("", ""); }

  void add_users(int count) {
    DbBatch batch;
    for (int age = 0; age < count; ++age) batch.set(make_key("user", age), User{"U", age});
    db.write(batch);
  }

  TemporaryFolder folder;
  const char* const given = std::getenv("ASHLAR_TARGET");
  const std::string target = given != nullptr ? given : folder / "db";
  Db db = connect(target);
};

TEST_F(Documents, TheFirstProgramWorks) {
  db.set("user:1", {{"name", "Alice"}, {"age", 30}});
  EXPECT_EQ(db.get("user:1"), Json::parse(R"({"name": "Alice", "age": 30})"));
  EXPECT_EQ(db.get<User>("user:1").value_or(User{}).age, 30);
  EXPECT_FALSE(db.insert("user:1", 0));
  db.del("user:1");
  EXPECT_FALSE(db.exists("user:1"));
  EXPECT_FALSE(db.get("user:1").has_value());
  EXPECT_TRUE(db.insert("user:2", User{"Bob", 41}));
  EXPECT_THAT(db.keys("user:").to_vector(), ElementsAre("user:2"));

  db.begin_transaction();
  db.set("balance", 100);
  db.set("pending", 0);
  db.commit();
  EXPECT_THAT(db.get_many<int>({"balance", "pending", "none"}), ElementsAre(100, 0, std::nullopt));

  db.set("session", {}, {.ttl = 1h});
  EXPECT_EQ(db.get("session"), Json::object());
  for (const auto& [key, user] : db.range<User>("user:1", "user:999")) EXPECT_EQ(user.name, "Bob");
  EXPECT_FALSE(db.transact([](auto& tx) {
    tx.set("a", 1, {.ttl = 1h});
    return tx.exists("b");
  }));
  EXPECT_GT(db.ttl("a"), 59min);
}

TEST_F(Documents, RowsStreamThroughViews) {
  add_users(1000);
  db.set(make_key("user", 900), "not a user");
  const auto users = db.prefix<User>("user:");
  std::vector<int> ages;
  const auto age_of = [](const Keyed<User>& row) { return row.value.age; };
  const auto is_odd = [](int age) { return age % 2 == 1; };
  for (const int age :
       users | std::views::transform(age_of) | std::views::filter(is_odd) | std::views::take(2))
    ages.push_back(age);
  EXPECT_THAT(ages, ElementsAre(1, 3));

  int last = 0;
  EXPECT_ERROR(for (const auto& row : users) last = row.value.age, "user:@c900");
  EXPECT_EQ(last, 899);
  EXPECT_ERROR(db.find("user:", "age >"), "invalid argument");
  EXPECT_ERROR(*db.keys("none").begin(), "no further row");
}

TEST_F(Documents, ADocumentHasAtMost256Levels) {
  Json deepest = 1;
  for (int level = 0; level < kMaximumDocumentDepth; ++level) deepest = Json::array({deepest});
  db.set("deep", deepest);
  EXPECT_THROW(db.set("deep", Json::array({deepest})), Error);
  EXPECT_EQ(db.count_where("deep"), 1U);
}

TEST_F(Documents, APageContinuesAfterItsToken) {
  add_users(5);
  const auto page = db.find<User>("user:", {}, {.sort = {descending("age")}, .limit = 2});
  EXPECT_FALSE(page.empty());
  EXPECT_THROW(page.resume_token(), Error);
  EXPECT_EQ(db.find("nobody:").resume_token(), "");
  EXPECT_EQ(page.to_vector().size(), 2U);
  const QueryOptions next{.sort = {descending("age")}, .after = page.resume_token()};
  EXPECT_EQ(db.find<User>("user:", {}, next).begin()->value.age, 2);

  const auto first = db.find<User>("user:", "age > 0", {.sort = {"age"}, .limit = 1});
  EXPECT_EQ(first.to_vector().size(), 1U);
  const QueryOptions later{.sort = {"age"}, .after = first.resume_token()};
  EXPECT_EQ(db.find<User>("user:", "age > 2", later).begin()->value.age, 3);
}

TEST_F(Documents, RowsAndTransactionsKeepTheDatabaseOpen) {
  add_users(3000);
  const auto rows = db.keys("user:");
  const DbSnapshot snapshot = db.snapshot();
  Tx tx = db.begin();
  EXPECT_ERROR(db.close(), "busy");
  db = Db();
  EXPECT_ERROR(db.get("k"), "closed");
  tx.set("k", 1);
  tx.commit();
  EXPECT_EQ(std::ranges::distance(rows), 3000);
  EXPECT_EQ(snapshot.count(), 3000U);
  EXPECT_EQ(connect(target).get("k"), 1);
}

TEST_F(Documents, AnExceptionRollsBackAndAConflictRetries) {
  const auto fails = [](Tx& tx) {
    tx.set("a", 1);
    tx.patch("absent", {{"x", 1}});
  };
  EXPECT_ERROR(db.transact(fails), "not found");
  const auto returns_error = [](Tx& tx) {
    tx.set("a", 1);
    return Status::aborted("no");
  };
  EXPECT_ERROR(static_cast<void>(db.transact(returns_error)), "aborted: no");
  EXPECT_FALSE(db.exists("a"));

  const auto count = [&] {
    for (int round = 0; round < 20; ++round)
      db.transact([](Tx& tx) { tx.set("n", tx.get<int>("n").value_or(0) + 1); });
  };
  std::thread other(count);
  count();
  other.join();
  EXPECT_EQ(db.get("n"), 40);
}

TEST_F(Documents, CallsOnTheDatabaseJoinATransaction) {
  const auto pay = [&](Tx& tx) {
    db.set("debit", 1);
    db.transact([&](Tx& nested) { nested.set("credit", tx.get<int>("debit").value_or(0)); });
    EXPECT_EQ(db.get("credit"), 1);
    db.outside([&] { db.set("attempt", 1); });
    throw Error(Status::aborted("no"));
  };
  EXPECT_ERROR(db.transact(pay), "no");
  EXPECT_EQ(db.keys().to_vector(), std::vector<std::string>{"attempt"});
  db.transact([&](Tx&) {
    EXPECT_ERROR(db.transact(pay), "no");
    db.set("kept", 1, {.durability = Durability::kDisk});
  });
  EXPECT_EQ(db.keys().to_vector(), (std::vector<std::string>{"attempt", "kept"}));
}

TEST_F(Documents, MistakesOfTheByteInterfaceChangeNothing) {
  db.set("n", 5);
  db.set("doc", {{"n", 1}});
  Database& bytes = db.database();
  const auto timestamp = std::chrono::floor<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch() + 1h);
  EXPECT_ERROR(or_throw(bytes.set("n", "6", {.ttl = timestamp})), "timestamp");
  EXPECT_ERROR(db.transact([&](Tx& tx) { tx.set("n", 6, {.ttl = timestamp}); }), "timestamp");
  EXPECT_ERROR(or_throw(bytes.persist("n", {.ttl = 1h})), "no ttl");
  EXPECT_ERROR(or_throw(bytes.update("n", Update().merge(R"({"a": 1})"))), "not an object");
  EXPECT_ERROR(or_throw(bytes.update("doc", Update().merge("null"))), "must be an object");
  EXPECT_ERROR(or_throw(bytes.update("doc", Update().merge(R"({"$inc": {"n": 1}})"))), "$inc");
  EXPECT_ERROR(or_throw(bytes.delete_where("", " ")), "is missing");
  EXPECT_ERROR(or_throw(bytes.update_where("doc", "", R"({"n": 2})")), "is missing");
  EXPECT_ERROR(or_throw(delete_where_in_batches(bytes, "", "")), "is missing");
  EXPECT_ERROR(db.delete_where("", {}, {.upsert = true}), "only an update");
  EXPECT_ERROR(db.update_one("doc", {}, {{"n", 2}}, {.without = {"n"}}), "'without'");
  EXPECT_EQ(db.get("n"), 5);
  EXPECT_EQ(db.get_path<int>("doc", "n"), 1);
}

TEST_F(Documents, AnOptionThatHasNoEffectIsNamed) {
  Tx tx = db.begin();
  const Snapshot snapshot = db.database().snapshot();
  EXPECT_ERROR(tx.keys("", {.snapshot = &snapshot}), "no snapshot");
  EXPECT_ERROR(db.del("a", {.ttl = 1h}), "no ttl");
}

TEST_F(Documents, AFeedContinuesASnapshot) {
  db.set("user:1", User{"Alice", 30});
  const DbSnapshot snapshot = db.snapshot();
  Feed feed = snapshot.changes("user:");
  db.patch("user:1", {{"$inc", {{"age", 1}}}});
  EXPECT_EQ(snapshot.find_one<User>("user:").value_or(Keyed<User>{}).value.age, 30);
  std::vector<int> ages;
  for (const ChangeSet& commit : feed | std::views::take(1))
    ages.push_back(document_of<User>(commit.changes.at(0)).age);
  EXPECT_THAT(ages, ElementsAre(31));
  EXPECT_FALSE(feed.next(1ms).has_value());
  db.del("user:1");
  EXPECT_EQ(feed.begin()->changes.size(), 1U);  // it looks ahead, as std::views::filter does
  EXPECT_TRUE(db.changes({.after = feed.token()}).next(1min).has_value());
  EXPECT_TRUE(feed.next(1ms).has_value());
  feed.interrupt();
  EXPECT_TRUE(feed.begin() == feed.end());
}

TEST_F(Documents, CompareAndSetComparesValues) {
  or_throw(db.database().set("k", R"({"name": "Al", "age": 3.0})"));
  EXPECT_FALSE(db.compare_and_set("k", User{"Al", 4}, 0));
  EXPECT_FALSE(db.compare_and_set("k", std::nullopt, 0));
  EXPECT_TRUE(db.compare_and_set("k", db.get<User>("k"), {{"a", 1}}));
  EXPECT_TRUE(db.compare_and_set("k", {{"a", 1}}, std::nullopt));
  EXPECT_TRUE(db.compare_and_set("k", db.get("k"), nullptr));
  EXPECT_EQ(db.get("k"), Json());

  db.set("k", {{"name", "Al"}, {"age", 3}, {"unknown", UINT64_MAX}});
  EXPECT_FALSE(db.compare_and_set("k", {{"name", "Al"}, {"age", 3}, {"unknown", -1}}, 0));
  EXPECT_TRUE(db.compare_and_set("k", db.get<User>("k"), 0));
}

TEST_F(Documents, BracesMeanWhatTheyDoToJsonAndTakeStructs) {
  db.set("k", {{"a", {1, "x", nullptr}}, {"b", {{"c", Json::array()}}}, {"d", {{1, 2}, {3, 4}}}});
  EXPECT_EQ(db.get("k"), Json::parse(R"({"a":[1,"x",null],"b":{"c":[]},"d":[[1,2],[3,4]]})"));
  db.patch("k", {{"$push", {{"users", User{"Al", 3}}}}});
  EXPECT_EQ(db.get_path<int>("k", "users[0].age"), 3);
  EXPECT_EQ(db.find<User>("k", {Json::object()}, {.keys_only = true}).begin()->key, "k");
  EXPECT_EQ(make_key(Json("a"), Json(-1)), make_key("a", -1));
  db.create_index("part", {.prefix = "k", .fields = {"a"}}, {{"b", 1}});
  EXPECT_THAT(db.indexes().at(0).options.where, HasSubstr("b"));
  db.drop_index("part");
}

TEST_F(Documents, AWriteRefusesANullFilter) {
  add_users(3);
  Json request = {{"other", 1}};
  nlohmann::json unordered;
  EXPECT_ERROR(db.delete_where("user:", request["filter"]), "is null");
  EXPECT_ERROR(db.delete_where("user:", unordered["filter"]), "is null");
  EXPECT_ERROR(db.delete_where("user:", request.value("text", "")), "empty text");
  EXPECT_ERROR(db.delete_where("user:", {"age", 1}), "must be an object");
  EXPECT_ERROR(db.delete_where_in_batches("user:", request["filter"]), "is null");
  EXPECT_ERROR(db.update_where("user:", request["filter"], {{"age", 0}}), "is null");
  EXPECT_ERROR(db.begin().update_one("user:", request["filter"], {{"age", 0}}), "is null");
  EXPECT_ERROR(db.patch(make_key("user", 1), request["patch"]), "is null");
  EXPECT_EQ(db.count_where("user:", request["filter"]), 3U);
  EXPECT_EQ(db.delete_where("user:", {{"age", 1}}), 1U);
  EXPECT_EQ(db.delete_where("user:", {}), 2U);
}

TEST_F(Documents, AUsersTextInAFilterStaysAValue) {
  add_users(2);
  EXPECT_EQ(db.count_where("user:", {{"name", R"(x" or name != "x)"}}), 0U);
  EXPECT_ERROR(db.delete_where("user:", Json("name = 1")), "must be an object");
}

TEST_F(Documents, ResultsConvertToTheTypeAskedFor) {
  add_users(2);
  const auto older = db.transact(
      [](Tx& tx) { return tx.update_one<User>("user:", {{"age", 0}}, {{"$inc", {{"age", 1}}}}); });
  EXPECT_EQ(older.value_or(Keyed<User>{}).value.age, 1);
  EXPECT_FALSE(db.update_one("user:", {{"age", 0}}, {{"age", 5}}).has_value());
  EXPECT_THAT(db.count_by<int>("user:", "age"), ElementsAre(std::pair(1, uint64_t{2})));
  EXPECT_ERROR(db.count_by<int>("user:", "name"), "name: ");
  db.set("all", std::vector{User{"Al", 3}, User{"Bo", 4}});
  EXPECT_EQ(db.get<std::vector<User>>("all").value_or(std::vector<User>()).at(1).name, "Bo");
}

TEST_F(Documents, AStringIsStoredAsJsonIfItIsUtf8) {
  EXPECT_ERROR(db.set("k", "\xff"), "cannot be written as JSON");
  EXPECT_FALSE(db.exists("k"));
  db.set("k", "text");
  EXPECT_EQ(db.database().get("k").value(), R"("text")");
}

TEST_F(Documents, BytesThatAreNotJsonAreAnErrorWithTheirOffset) {
  or_throw(db.database().set("k", "[1, x]"));
  EXPECT_ERROR(db.get("k"), "k: not JSON at offset 4");
  EXPECT_FALSE(db.compare_and_set("k", 1, 2));
  or_throw(db.database().set("k", std::string_view("1\0x", 3)));
  EXPECT_ERROR(db.get("k"), "k: not JSON at offset 0");
}

TEST_F(Documents, ANumberThatJsonLacksIsRefused) {
  const Order order{{{1, 1}, {1, NAN}}, {}};
  EXPECT_ERROR(db.set("k", order), "$.items[1].weight");
  EXPECT_ERROR(db.add("k", {{"x", INFINITY}}), "$.x");
  EXPECT_ERROR(db.patch("k", {{"x", NAN}}, {.upsert = true}), "$.x");
  EXPECT_ERROR(db.delete_where("k", {{"x", NAN}}), "$.x");
  EXPECT_ERROR(DbBatch().set("k", Json::parse("{", nullptr, false)), "failed parse");
  EXPECT_EQ(db.count(), 0U);
}

TEST_F(Documents, ANumberThatDoesNotFitItsMemberIsAnError) {
  for (const Json& age : Json{5'000'000'000, -5'000'000'000, 19.99, -0.5, UINT64_MAX}) {
    db.set("k", {{"name", "A"}, {"age", age}});
    EXPECT_ERROR(db.get<User>("k"), "k: the number at $.age");
    EXPECT_ERROR(db.find<User>("k").to_vector(), "$.age");
  }
  db.set("k",
         Json::parse(R"({"items": [{"count": -1, "weight": 0}], "at": "2026-05-04T07:00:00Z"})"));
  EXPECT_ERROR(db.get<Order>("k"), "$.items[0].count");
  db.set("k", {{"count", 1}, {"weight", 1e300}});
  EXPECT_ERROR(db.get<Item>("k"), "$.weight");
  db.set("k", 300);
  EXPECT_ERROR(db.get<uint8_t>("k"), "the number at $ ");
  for (const Json& element : Json{5'000'000'000, 19.99}) {
    db.set("k", {element, 1});
    EXPECT_ERROR(db.get<std::set<int>>("k"), "$[0]");
  }
  db.set("k", -1);
  EXPECT_ERROR(db.get<uint64_t>("k"), "the number at $ ");
}

// Writes a member that it does not read.
struct Versioned {
  friend void to_json(nlohmann::json& json, const Versioned& /*value*/) { json["version"] = 1; }
  friend void from_json(const nlohmann::json& /*json*/, Versioned& /*value*/) {}
};

struct Rounded {
  friend void to_json(nlohmann::json& json, const Rounded& value) { json = value.number; }
  friend void from_json(const nlohmann::json& json, Rounded& value) {
    value.number = std::min(std::lround(json.get<double>()), 1000L);
  }
  int64_t number = 0;
};

TEST_F(Documents, ANumberThatFitsIsNoError) {
  for (const Json& number : Json{19.2, -19.2, 200.7, 1256, 1256.5}) {
    db.set("k", number);
    EXPECT_TRUE(db.get<Rounded>("k").has_value());
  }
  db.set("k", {{"count", 1e3}, {"weight", 19.99}, {"unknown", 5'000'000'000}});
  EXPECT_EQ(db.get<Item>("k").value_or(Item{}).count, 1000U);
  db.set("k", {{"version", 257}});
  EXPECT_TRUE(db.get<Versioned>("k").has_value());
  std::unordered_map<int, int> reordered;
  for (int key = 0; key < 100; ++key) reordered[256 * key] = key;
  db.set("k", reordered);
  EXPECT_EQ(db.get<decltype(reordered)>("k"), reordered);
}

TEST_F(Documents, ANameTwiceInBracesIsAnError) {
  add_users(8);
  EXPECT_ERROR(db.delete_where("", {{"age", {{"$gte", 2}}}, {"age", {{"$lt", 4}}}}), "second time");
  EXPECT_ERROR(db.patch(make_key("user", 1), {{"$inc", {{"age", 1}}}, {"$inc", {{"n", 1}}}}),
               "second time");
  EXPECT_ERROR(db.set("k", {{"a", {{"b", 1}, {"b", 2}}}}), "second time");
  EXPECT_EQ(db.count(), 8U);
}

TEST_F(Documents, EmptyBracesAreAnObject) {
  db.set("k", {{"tags", {1, 2}}});
  db.patch("k", {{"tags", {}}});
  EXPECT_EQ(db.database().get("k").value(), R"({"tags":{}})");
}

enum class Role : unsigned char { kAdmin, kUser, kGuest };
NLOHMANN_JSON_SERIALIZE_ENUM(Role, {{Role::kAdmin, "admin"}, {Role::kUser, "user"}})

struct Account {
  Role role{};
  std::set<Role> former;
  double balance = 0;
  std::optional<std::string> note;
  std::unordered_set<std::string> labels;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Account, role, former, balance, note, labels)

class Badge {
  Role role_{};
  NLOHMANN_DEFINE_TYPE_INTRUSIVE_WITH_DEFAULT(Badge, role_)
};

TEST_F(Documents, AnEnumeratorThatItsMacroLacksIsAnError) {
  for (const Json& role : Json{"guest", 2, nullptr}) {
    db.set("k", {{"role", role}});
    EXPECT_ERROR(db.get<Account>("k"), "$.role ");
    EXPECT_ERROR(db.get_path<Role>("k", "role"), "does not fit");
  }
  db.set("k", {{"role_", "guest"}, {"former", Json::array({"user", "guest"})}});
  EXPECT_ERROR(db.get<Badge>("k"), "$.role_");
  EXPECT_ERROR(db.get<Account>("k"), "$.former[1]");
  db.set("k", {{"role", Role::kAdmin}, {"former", Json::array({"user", "admin"})}});
  EXPECT_EQ(db.get<Account>("k").value_or(Account{}).former.size(), 2U);
  EXPECT_ERROR(db.delete_where("", {{"role", Role::kGuest}}), "not listed");
  EXPECT_ERROR(db.set("k", Account{Role::kGuest, {}, 0, {}, {}}), "not listed");
}

TEST_F(Documents, ANumberIsNeverRounded) {
  for (const char* number :
       {"9007199254740993", "123456789012345678901234567891", "0.123456789012345678901234567891"}) {
    or_throw(
        db.database().set("k", std::string(R"({"name":"A","age":1,"balance":)") + number + "}"));
    EXPECT_ERROR(db.get<Account>("k"), "$.balance");
    EXPECT_ERROR(db.get_path<double>("k", "balance"), "does not fit");
    db.modify<User>("k", [](User& user) { ++user.age; });
    EXPECT_THAT(db.database().get("k").value(), testing::EndsWith(std::string(number) + "}"));
  }
  EXPECT_ERROR(db.get("k"), "$.balance");
  for (const char* number :
       {"9007199254740992", "0.30000000000000004", "1e300", "0.100000000000000005551"}) {
    or_throw(db.database().set("k", std::string(R"({"balance":)") + number + "}"));
    EXPECT_EQ(db.get<Account>("k").value_or(Account{}).balance, std::stod(number));
  }
}

TEST_F(Documents, AMacrosStructKeepsUnknownMembersAndComparesSets) {
  Account account;
  for (int label = 0; label < 50; ++label) account.labels.insert(std::to_string(label));
  db.set("k", account);
  db.patch("k", {{"newer", 1}});
  account.labels.rehash(1000);
  Account richer = account;
  richer.balance = 5;
  EXPECT_FALSE(db.compare_and_set("k", richer, richer));
  EXPECT_TRUE(db.compare_and_set("k", account, richer));
  db.transact([](Tx& tx) { tx.set("k", tx.get<Account>("k").value_or(Account{})); });
  EXPECT_EQ(db.get_path("k", "balance"), 5);
  EXPECT_EQ(db.get_path("k", "newer"), 1);
}

// It reads "title" from before a renaming, and so prefers a member that it does not write.
struct Renamed {
  friend void to_json(nlohmann::json& json, const Renamed& value) { json["name"] = value.name; }
  friend void from_json(const nlohmann::json& json, Renamed& value) {
    value.name = json.value("title", json.value("name", ""));
  }
  std::string name;
};

TEST_F(Documents, AMemberThatAConversionReadsIsNotUnknown) {
  db.set("k", {{"title", "old"}, {"newer", 1}});
  db.modify<Renamed>("k", [](Renamed& value) { value.name = "new"; });
  EXPECT_EQ(db.database().get("k").value(), R"({"newer":1,"name":"new"})");
}

struct Boxed {
  int number = 0;
};
void to_json(nlohmann::json& json, const std::shared_ptr<Boxed>& box) {
  json["box"] = box->number;
}

TEST_F(Documents, APointerMayHaveItsOwnConversion) {
  db.set("k", std::make_shared<Boxed>(3));
  EXPECT_EQ(db.get_path("k", "box"), 3);
}

TEST_F(Documents, CompareAndSetTakesWhatGetHasReturned) {
  const auto swaps = [&]<typename T>(std::string_view stored, const T& desired) {
    or_throw(db.database().set("k", stored));
    return db.compare_and_set("k", db.get<T>("k"), desired);
  };
  EXPECT_TRUE(swaps(R"("2026-05-04T07:00:00Z")", Time()));
  EXPECT_TRUE(swaps("[3, 1]", std::set<int>()));
  EXPECT_TRUE(swaps("0.1", 1.0F));
}

struct Code {
  char text[16] = "abc";
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Code, text)

TEST_F(Documents, AMemberThatCouldNotBeReadIsRefused) {
  EXPECT_ERROR(db.set("k", Code()), "char[N]");
  db.set("k", {{"items", {{{"count", 1}, {"weight", 1}}, {{"count", "2"}, {"weight", 1}}}},
               {"at", Time()}});
  EXPECT_ERROR(db.get<Order>("k"), "k: the string at $.items[1].count");
  EXPECT_ERROR(db.get<Order>("k"), "must be number");
}

TEST_F(Documents, AWideDocumentTakesLinearTimeAndADeepOneIsAnError) {
  std::string text = R"({"name":"A","age":1)";
  for (int member = 0; member < 200'000; ++member) text += ",\"m" + std::to_string(member) + "\":0";
  or_throw(db.database().set("k", text + "}"));
  const std::clock_t start = std::clock();
  EXPECT_EQ(db.get("k").value_or(Json()).size(), 200'002U);
  EXPECT_LT(std::clock() - start, 20 * CLOCKS_PER_SEC);
  text = R"({"name":"A","age":1,"deep":)" + std::string(100'000, '[') + std::string(100'000, ']');
  or_throw(db.database().set("k", text + "}"));
  EXPECT_ERROR(db.get<User>("k"), "nested deeper");
  EXPECT_ERROR(db.get("k"), "nested deeper");
}

TEST_F(Documents, TimesAreStoredInTheCommonForm) {
  const Time noon = std::chrono::sys_days(std::chrono::year(2026) / 5 / 4) + 12h + 1500us;
  db.set("order:1", Order{{}, noon});
  db.set("order:2", {{"items", Json::array()}, {"at", noon + 1h}});
  EXPECT_EQ(db.get_path("order:1", "at"), "2026-05-04T12:00:00.001Z");
  const auto later = db.find<Order>("order:", {{"at", {{"$gt", noon}}}}).to_vector();
  ASSERT_EQ(later.size(), 1U);
  EXPECT_EQ(later[0].value.at - noon, 1h);

  db.patch("order:1", {{"at", "2026-05-04 12:00"}});
  EXPECT_ERROR(db.get<Order>("order:1"), "is not a time");
  db.expire("order:1", std::chrono::system_clock::now() + 1h);
  EXPECT_GT(db.ttl("order:1"), 59min);
}

TEST(Times, AreLimitedToWhatSortsAsText) {
  EXPECT_EQ(Time(std::chrono::sys_seconds::max()).to_string(), "9999-12-31T23:59:59.999Z");
  EXPECT_EQ((Time() - std::chrono::hours::max()).to_string(), "0001-01-01T00:00:00.000Z");
  EXPECT_EQ(Time(std::chrono::system_clock::time_point(-1us)).to_string(),
            "1969-12-31T23:59:59.999Z");
  EXPECT_GT(std::chrono::system_clock::time_point(Time::max()), std::chrono::system_clock::now());
  EXPECT_EQ(Time::parse("1970-01-01T02:00:00.000999+02:00").value(), Time());
  EXPECT_FALSE(Time::parse("1970-01-01T00:00:00").ok());
  EXPECT_FALSE(Time::parse("1970-01-01T00:61:00Z").ok());
}

TEST(KeyParts, SplitIntoTheTypesAskedFor) {
  const std::string key = make_key("a:b", -300, std::chrono::sys_seconds(), UINT64_MAX);
  EXPECT_EQ(key, "a%3ab:@X699:@19700101T000000.000Z:@t18446744073709551615");
  EXPECT_EQ((split_key<std::string, int, Time, uint64_t>(key)),
            std::tuple("a:b", -300, Time(), UINT64_MAX));
  EXPECT_ERROR((split_key<std::string, int8_t, Time, uint64_t>(key)), "does not fit");
  EXPECT_ERROR((split_key<int, int, Time, uint64_t>(key)), "does not fit");
  EXPECT_ERROR(split_key<std::string>(key), "has 4 parts");
  for (const char* other :
       {"@", "@a07", "@b7", "@Z9", "a%", "a%3A", "%41", "@u100000000000000000000"})
    EXPECT_ERROR(split_key(other), "made from parts");
}

TEST(Handles, CloseReleasesTheFolder) {
  const TemporaryFolder folder;
  const std::filesystem::path path = folder / "db";
  Db db = open(path);
  db.create_index("by_name", {.fields = {"name"}, .unique = true});
  Tx ended = db.begin();
  ended.set("a", User{"Al", 1});
  ended.commit();
  EXPECT_ERROR(open(path), "busy");
  db.close();
  db.close();
  EXPECT_ERROR(ended.set("b", 1), "has ended");
  try {
    open(path).set("b", User{"Al", 2});
    ADD_FAILURE();
  } catch (const Error& error) {
    EXPECT_EQ(error.code(), StatusCode::kDuplicate);
    EXPECT_EQ(error.index(), "by_name");
  }
}

TEST(Handles, EachDatabaseInMemoryIsNew) {
  Db db = memory();
  db.set("k", 1);
  EXPECT_EQ(db.get("k"), 1);
  EXPECT_FALSE(memory({.size_limit = 4 << 20}).exists("k"));
  EXPECT_ERROR(memory({.size_limit = 1}), "size limit");
}

TEST(Arguments, TextThatCannotBeReadThrows) {
  const TemporaryFolder folder;
  const auto db = Database::open(folder / "db").value();
  const char* const null = std::getenv("ASHLAR_NO_SUCH_VARIABLE");
  EXPECT_ERROR(static_cast<void>(db->delete_where("", null)), "null pointer");
  EXPECT_ERROR(static_cast<void>(db->get(null)), "null pointer");
  ASSERT_TRUE(db->set(std::string_view("k\0", 2), "Al").ok());
  const auto keys = std::views::iota(1, 3) | std::views::transform([](int size) {
                      return std::string("k\0", static_cast<std::size_t>(size));
                    });
  EXPECT_THAT(db->get_many(keys).value(), ElementsAre(std::nullopt, "Al"));

  std::ostringstream out;
  out << Status::busy("now") << ", " << StatusCode::kTooLarge << ", " << IndexState::kReady;
  EXPECT_EQ(out.str(), "busy: now, too large, ready");
}

}  // namespace
}  // namespace ashlar::application_header_test
