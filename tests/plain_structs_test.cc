// Plain structs, typed fields and modify(). It is compiled with reflection. The suite Structs runs
// on ASHLAR_TARGET if that is set; bindings/python/tests/test_cpp.py sets it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <deque>
#include <map>
#include <set>
#include <thread>
#include <unordered_map>
#include <unordered_set>

#include "ashlar/ashlar.h"
#include "support/document_errors.h"
#include "support/random.h"
#include "support/temporary_folder.h"

namespace ashlar::plain_structs_test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

enum class State { created, in_depot, delivered };
struct Address {
  std::string city;
  int zip = 0;
  bool operator==(const Address&) const = default;
};
struct Item {
  std::string sku;
  int count = 0;
  bool operator==(const Item&) const = default;
};
struct Parcel {
  Address to;
  State state{};
  int depot = 0, scans = 0;
  Time due;
  std::optional<Time> delivered;
  std::vector<std::string> tags;
  bool operator==(const Parcel&) const = default;
};
constexpr auto p = fields<Parcel>;

struct Order {
  std::vector<Item> items;
  bool is_paid = false;
  [[= name("ship-to")]] std::optional<Address> address;
  std::chrono::seconds wait{};
  uint8_t small = 0;
};
constexpr auto o = fields<Order>;

struct MacroParcel {
  State state{};
  int depot = 0;
  std::vector<State> history{};
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(MacroParcel, state, depot, history)

class Structs : public testing::Test {
 protected:
  Structs() { db.del_range("", ""); }

  void store(std::string_view text) { or_throw(db.database().set("k", text)); }
  std::string stored() const { return or_throw(db.database().get("k")); }
  std::vector<std::string> keys(const Condition& condition,
                                const QueryOptions& options = {}) const {
    std::vector<std::string> found;
    for (const auto& row : db.find("", condition, options)) found.push_back(row.key);
    EXPECT_EQ(db.count_where("", condition.to_string(), options), found.size());
    return found;
  }

  TemporaryFolder folder;
  const char* const given = std::getenv("ASHLAR_TARGET");
  Db db = connect(given != nullptr ? given : folder / "db");
};

TEST_F(Structs, TheFirstProgramWorks) {
  const Time now = Time::parse("2026-05-04T07:00:00Z").value();
  Parcel parcel{{"Oslo", 150}, State::in_depot, 7, 0, now - 1h, std::nullopt, {"fragile"}};
  db.set("k", parcel);
  EXPECT_EQ(stored(), R"({"to":{"city":"Oslo","zip":150},"state":"in_depot","depot":7,"scans":0,)"
                      R"("due":"2026-05-04T06:00:00.000Z","delivered":null,"tags":["fragile"]})");
  EXPECT_EQ(db.get<Parcel>("k"), parcel);
  for (int hours = 0; hours < 30; ++hours) {
    parcel.due = now - std::chrono::hours(hours);
    parcel.state = hours == 1 ? State::delivered : State::created;
    db.set(make_key("parcel", hours), parcel);
  }
  db.create_index("late", {.prefix = "parcel:", .fields = {p.depot, p.due}});
  const Condition late =
      p.depot == 7 && p.due < now && p.state != State::delivered && p.to.city == "Oslo";
  const auto page = db.find<Parcel>("parcel:", late, {.sort = {-p.due}, .limit = 20});
  const auto rows = page.to_vector();
  ASSERT_EQ(rows.size(), 20U);
  EXPECT_EQ(rows[0].value.due, now - 2h);
  const Condition later =
      p.depot == 7 && p.due < now + 1s && p.state != State::delivered && p.to.city == "Oslo";
  EXPECT_EQ(db.find("parcel:", later, {.sort = {-p.due}, .after = page.resume_token()})
                .to_vector()
                .size(),
            8U);
  EXPECT_EQ(db.count_where("parcel:", late, {.plan = "index late"}), 28U);
  EXPECT_EQ(db.modify<Parcel>("k", [](Parcel& each) { ++each.scans; }).scans, 1);
  EXPECT_EQ(db.get_path<int>("k", p.scans), 1);
  EXPECT_EQ(db.find_one("k", p.scans > 0, {.fields = {p.to.zip, p.depot}}).value().value.dump(),
            R"({"to":{"zip":150},"depot":7})");
  EXPECT_EQ(db.count_by<State>("parcel:", p.state).size(), 2U);
  db.drop_index("late");
}

TEST_F(Structs, EachTestFindsItsDocuments) {
  db.set("a", Order{{{"x.1", 1}, {"y", 5}}, true, Address{"Oslo", 1}, 90s, 1});
  db.set("b", Order{{{"x.1", 5}}, false, std::nullopt, 1s, 2});
  constexpr auto i = fields<Item>;
  EXPECT_THAT(keys(o.is_paid), ElementsAre("a"));
  EXPECT_THAT(keys(!o.is_paid || o.small > 300), ElementsAre("b"));
  EXPECT_THAT(keys(o.address == std::nullopt), ElementsAre("b"));
  EXPECT_THAT(keys(o.address.city.starts_with("Os") && o.address.zip.in({1, 2})), ElementsAre("a"));
  EXPECT_THAT(keys(o.address.city.starts_with(".")), ElementsAre());
  EXPECT_THAT(keys(o.address.city.contains("sl") && o.address.city.equals_ignoring_case("OSLO")),
              ElementsAre("a"));
  EXPECT_THAT(keys(o.items.any(i.sku == "x.1" && i.count >= 5)), ElementsAre("b"));
  EXPECT_THAT(keys(o.items.contains({"y", 5}) && o.items.has_size(2)), ElementsAre("a"));
  EXPECT_THAT(keys(o.items.contains_all({Item{"x.1", 1}, Item{"y", 5}})), ElementsAre("a"));
  EXPECT_THAT(keys(key_field != "a"), ElementsAre("b"));
  EXPECT_THAT(keys(1min < o.wait), ElementsAre("a"));
  EXPECT_THAT(keys(o.small.in(std::vector<int>())), ElementsAre());
  EXPECT_THAT(keys(o.small.exists(), {.sort = {-o.address.zip}}), ElementsAre("a", "b"));
  EXPECT_EQ(db.count_where("", o.is_paid), 1U);
  EXPECT_EQ(db.delete_where("", o.address.city == R"(" or true)"), 0U);
  EXPECT_EQ(db.delete_where("", o.small <= 1), 1U);
  Condition deep;
  EXPECT_ERROR(for (;;) deep = !(deep && o.is_paid), "deep");
}

TEST_F(Structs, ATypedPatchChangesItsFields) {
  db.set("k", Order{{{"x", 1}}, false, Address{}, 1s, 5});
  db.patch("k", {o.small += 3, o.is_paid = true, o.items.push({"y", 2}), o.wait += 1min,
                 o.address.city = "Rome"});
  db.patch("k", o.items.pull({"x", 1}));
  EXPECT_EQ(db.update_where("k", o.is_paid, {o.small -= 1U}), 1U);
  EXPECT_EQ(stored(), R"({"items":[{"sku":"y","count":2}],"is_paid":true,)"
                      R"("ship-to":{"city":"Rome","zip":0},"wait":61000,"small":7})");
  EXPECT_ERROR(db.patch("k", o.small = 256), "does not fit");
  EXPECT_ERROR(db.patch("k", {o.small += 1, o.small += 1}), "second time");
}

TEST_F(Structs, AnEnumMatchesItsNameAndTheNumberOfAMacro) {
  db.set("macro", MacroParcel{State::delivered, 1});
  db.set("plain",
         Parcel{.to = {}, .state = State::delivered, .due = {}, .delivered = {}, .tags = {}});
  db.set("third", Parcel());
  EXPECT_EQ(db.get<Parcel>("macro").value().state, State::delivered);
  EXPECT_THAT(keys(p.state == State::delivered), ElementsAre("macro", "plain"));
  EXPECT_THAT(keys(p.state != State::delivered), ElementsAre("third"));
  EXPECT_THAT(keys(!p.state.in({State::delivered, State::in_depot})), ElementsAre("third"));
  EXPECT_EQ(db.count_where("", {{"state", State::delivered}}), 2U);
  EXPECT_EQ(db.count_where("", {{"state", {{"$nin", std::vector{State::delivered}}}}}), 1U);
  EXPECT_ERROR(db.count_where("", {{"state", {{"$gt", State::created}}}}), "by name");
  db.patch("macro", {{"state", State::in_depot}});
  db.patch("macro", {{"$push", {{"history", State::delivered}}}});
  EXPECT_EQ(db.get<MacroParcel>("macro").value().state, State::in_depot);
  EXPECT_THAT(db.get<MacroParcel>("macro").value().history, ElementsAre(State::delivered));
  for (int round = 0; round < 2; ++round)
    db.update_one("new", p.state == State::in_depot, p.scans += 1, {.upsert = true});
  EXPECT_EQ(db.count_where("new", p.state == State::in_depot && p.scans == 2), 1U);

  EXPECT_ERROR(keys(p.state == static_cast<State>(9)), "none of its enumerators");
  for (const char* text : {R"({"state": "lost"})", R"({"state": 3})", R"({"state": null})"}) {
    store(text);
    EXPECT_ERROR(db.get<Parcel>("k"), "$.state");
  }
}

TEST_F(Structs, EditsOfAnArrayFindTheNumbersOfEnumerators) {
  struct Step {
    State state{};
  };
  struct Route {
    std::vector<State> states;
    std::vector<Step> steps;
  };
  constexpr auto r = fields<Route>;
  store(R"({"states":[0,2],"steps":[{"state":1},{"state":2}]})");
  db.patch("k", {r.states.add_to_set(State::created), r.steps.add_to_set({State::in_depot})});
  db.patch("k", {r.states.add_to_set(State::in_depot), r.steps.pull({State::delivered})});
  EXPECT_EQ(db.get("k"), Json::parse(R"({"states":[0,2,"in_depot"],"steps":[{"state":1}]})"));
}

TEST_F(Structs, ARowKeepsNothingOfTheRowBefore) {
  struct Note {
    std::string text = "none";
    std::optional<int> rank;
    std::vector<int> links;
    bool operator==(const Note&) const = default;
  };
  const Note full{std::string(100, 't'), 1, {2}};
  db.set("1", full);
  db.set("2", Json::object());
  db.set("3", Json::parse(R"({"rank": 5, "text": 7})"));
  db.set("4", Json::parse(R"({"links": [], "newer": true})"));
  db.transact([&](Tx& tx) {
    auto row = tx.prefix<Note>("").begin();
    EXPECT_EQ(row->value, full);
    EXPECT_EQ((++row)->value, Note());
    ++row;
    for (int time = 0; time < 2; ++time) EXPECT_ERROR(*row, "$.text");
    EXPECT_EQ((++row)->value, Note());
    tx.set(row->key, full);
  });
  EXPECT_EQ(db.get("4").value().at("newer"), true);
}

TEST_F(Structs, AnAbsentMemberKeepsItsDefaultAndAWrongOneIsNamed) {
  struct Settings {
    int retries = 3;
    Address home{"Oslo", 1};
    std::vector<int> ports{80};
    double ratio = 0;
    char code[4] = "ab";
  };
  store(R"( { "ports" : [ ], "x": {"y": ["}", "\"", {}]}, "h\u006fme": {"zip": 2.0e1} } )");
  const Settings read = db.get<Settings>("k").value();
  EXPECT_EQ(std::tie(read.retries, read.home, read.ports),
            std::tuple(3, Address{"Oslo", 20}, std::vector<int>()));
  EXPECT_STREQ(read.code, "ab");
  for (const auto& [text, message] : std::map<std::string, std::string>{
           {R"({"home": {"zip": "1"}})",
            "k: the string at $.home.zip does not fit its C++ type, which needs an integer"},
           {R"({"ports": [1, 2.5]})", "the number at $.ports[1]"},
           {R"({"retries": null})", "the null at $.retries"},
           {R"({"ratio": 9007199254740993})", "$.ratio"},
           {R"({"ratio": 0.123456789012345678901234567891})", "$.ratio"},
           {R"({"code": "abcde"})", "$.code"},
           {R"({"retries": 1, "retries": 2})", "second time"},
           {R"({"retries": 1} x)", "not JSON"},
           {"{\"home\": {\"city\": \"\xff\"}}", "not UTF-8"},
           {"[]", "the array at $ "},
           {R"({"x":)" + std::string(100'000, '[') + std::string(100'000, ']') + "}", "deeper"}}) {
    store(text);
    EXPECT_ERROR(db.get<Settings>("k"), message);
  }
}

TEST_F(Structs, AnOptionalIsItsValueOrNull) {
  db.set("k", std::optional(3));
  EXPECT_EQ(stored(), "3");
  db.set("k", {{"a", std::optional(State::created)}, {"b", std::optional<int>()}});
  EXPECT_EQ(stored(), R"({"a":"created","b":null})");
  EXPECT_EQ(db.count_where("k", {{"a", std::optional(State::created)}}), 1U);
}

struct Sticker {
  friend void to_json(nlohmann::json& json, const Sticker& value) { json = "#" + value.text; }
  friend void from_json(const nlohmann::json& json, Sticker& value) {
    value.text = json.get<std::string>().substr(1);
  }
  bool operator==(const Sticker&) const = default;
  std::string text;
};
struct Tree {
  std::vector<Tree> children;
  bool operator==(const Tree&) const = default;
};
struct Everything : Address {
  Sticker sticker;
  std::variant<std::monostate, int64_t, double, std::string, Address, Item, State> choice;
  std::vector<std::byte> bytes;
  std::array<std::byte, 2> pair{};
  std::chrono::nanoseconds span{};
  std::chrono::system_clock::time_point at;
  std::unordered_map<std::string, std::deque<std::optional<float>>> table;
  std::map<State, std::tuple<bool, uint64_t>> by_state;
  std::unordered_set<int> numbers;
  Tree tree;
  nlohmann::json any;
  bool operator==(const Everything&) const = default;
};

Everything random_everything(Random& random) {
  const auto wide = [&] {
    return std::array{INT64_MIN, INT64_MAX, int64_t{-1},
                      static_cast<int64_t>(random.next())}[random.below(4)];
  };
  const auto text = [&] {
    return std::array<std::string, 4>{"", "$gt", "a\"\\\n\u00e9", "\U0001f600"}[random.below(4)];
  };
  Everything value;
  value.city = text();
  value.sticker.text = text();
  const std::array<decltype(value.choice), 7> choices{
      std::monostate(), wide(),          static_cast<double>(wide()), text(), Address{},
      Item{},           State::delivered};
  value.choice = choices[random.below(choices.size())];
  value.span = std::chrono::nanoseconds(wide());
  value.at += std::chrono::nanoseconds(wide());
  for (uint64_t left = random.below(5); left > 0; --left) {
    value.pair[left % 2] = value.bytes.emplace_back(static_cast<std::byte>(random.next()));
    value.table[text()].push_back(left > 1 ? std::optional(static_cast<float>(wide()) / 7)
                                           : std::nullopt);
    value.by_state[static_cast<State>(random.below(3))] = {left > 2, random.next()};
    value.numbers.insert(static_cast<int>(wide()));
    value.tree = {{value.tree, {}}};
    value.any[text()] = wide();
  }
  return value;
}

TEST_F(Structs, AnyValueComesBackEqualAndIsFound) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  constexpr auto e = fields<Everything>;
  for (int round = 0; round < 100; ++round) {
    const Everything value = random_everything(random);
    db.set("k", value);
    ASSERT_TRUE(db.get<Everything>("k") == value) << stored();
    EXPECT_EQ(db.count_where("k", e.city == value.city && e.sticker == value.sticker &&
                                      e.choice == value.choice && e.bytes == value.bytes &&
                                      e.span == value.span && e.at == value.at &&
                                      e.table == value.table && e.numbers == value.numbers),
              1U)
        << stored();
    db.patch("k", {{"newer", round}});
    const Everything next = random_everything(random);
    ASSERT_TRUE(db.compare_and_set("k", value, next)) << stored();
    EXPECT_TRUE(db.get<Everything>("k") == next) << stored();
    EXPECT_EQ(db.get_path<int>("k", "newer"), round);
  }
}

constexpr std::string_view kNewerOrder =
    R"({"price":19.90,"items":[{"sku":"a","count":1,"x":1},{"sku":"b","count":2,"x":2}],)"
    R"("ship-to":{"city":"Oslo","floor":123456789012345678901234567890}})";

TEST_F(Structs, EveryWayOfWritingBackKeepsUnknownMembers) {
  const auto change = [](Order order) {
    order.items.erase(order.items.begin());
    order.items[0].count = 7;
    order.items.push_back({"c", 1});
    order.address.value().zip = 9;
    return order;
  };
  const std::vector<std::function<void()>> ways{
      [&] { db.modify<Order>("k", change); },
      [&] { db.transact([&](Tx& tx) { tx.modify<Order>("k", change); }); },
      [&] { db.transact([&](Tx&) { db.modify<Order>("k", change); }); },
      [&] { db.transact([&](Tx& tx) { tx.set("k", change(tx.get<Order>("k").value())); }); },
      [&] { db.transact([&](Tx& tx) { db.set("k", change(tx.find_one<Order>("k")->value)); }); },
      [&] {
        db.transact([&](Tx& tx) {
          for (const auto& [key, order] : db.prefix<Order>("k").to_vector())
            tx.set(key, change(order));
        });
      },
      [&] { db.transact([&](Tx& tx) { tx.set("k", tx.get<Order>("k").transform(change)); }); },
      [&] {
        const Order order = db.get<Order>("k").value();
        EXPECT_TRUE(db.compare_and_set("k", order, change(order)));
      }};
  for (const auto& way : ways) {
    store(kNewerOrder);
    way();
    EXPECT_EQ(stored(),
              R"({"price":19.90,"items":[{"sku":"b","count":7,"x":2},{"sku":"c","count":1}],)"
              R"("ship-to":{"city":"Oslo","floor":123456789012345678901234567890,"zip":9},)"
              R"("is_paid":false,"wait":0,"small":0})")
        << &way - ways.data();
  }
  db.transact([&](Tx& tx) { tx.set("k", tx.get<Order>("k").value().items.at(0)); });
  EXPECT_EQ(stored(), R"({"sku":"b","count":7})");
}

TEST_F(Structs, AnElementKeepsItsUnknownMembersThroughRandomEdits) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  for (int round = 0; round < 100; ++round) {
    Json items = Json::array();
    for (uint64_t at = 0, size = 1 + random.below(6); at < size; ++at)
      items.push_back(
          {{"sku", std::to_string(at)}, {"count", 10 * at}, {"of", std::to_string(at)}});
    db.set("k", {{"items", items}});
    db.modify<Order>("k", [&](Order& order) {
      std::erase_if(order.items, [&](const Item&) { return random.one_in(4); });
      for (Item& item : order.items) item.count += static_cast<int>(random.below(2));
      if (random.one_in(2)) std::ranges::reverse(order.items);
    });
    const Json changed = db.get("k").value();
    for (const Json& item : changed.at("items"))
      EXPECT_EQ(item.value("of", ""), item.value("sku", "?")) << changed;
  }
}

TEST_F(Structs, AnElementIsRecognisedAfterUsualEdits) {
  struct Step {
    int position = 0;
    std::string name;
  };
  struct Count {
    int n = 0;
  };
  const auto edited = [&]<typename T>(std::string_view text, void (*change)(T&)) {
    store(text);
    db.modify<T>("k", change);
    return stored();
  };
  EXPECT_EQ(edited(
                R"([{"sku":"a","count":1,"x":1},{"sku":"b","count":1,"x":2}])",
                +[](std::deque<Item>& queue) {
                  queue.pop_front();
                  queue.push_back({"c", 1});
                }),
            R"([{"sku":"b","count":1,"x":2},{"sku":"c","count":1}])");
  EXPECT_EQ(edited(
                R"([{"position":0,"name":"a","x":1},{"position":1,"name":"b","x":2}])",
                +[](std::vector<Step>& steps) { steps = {{0, "b"}}; }),
            R"([{"position":0,"name":"b","x":2}])");
  EXPECT_EQ(edited(
                R"([{"n":1,"x":1},{"n":2,"x":2}])",
                +[](std::vector<Count>& counts) { counts = {{2}, {3}}; }),
            R"([{"n":2,"x":1},{"n":3,"x":2}])");
  EXPECT_EQ(edited(
                R"([{"sku":"a","count":1,"x":1}])",
                +[](std::vector<Item>& items) { items = {{"b", 7}}; }),
            R"([{"sku":"b","count":7}])");
  EXPECT_EQ(edited(
                R"([[10,{"n":1,"x":1}],[2,{"n":1,"x":2}]])",
                +[](std::map<int, Count>& counts) { counts[2].n = 5; }),
            R"([[2,{"n":5,"x":2}],[10,{"n":1,"x":1}]])");
}

TEST_F(Structs, ModifyIsAtomicAndKeepsTheTtl) {
  db.set("k", Parcel(), {.ttl = 1h});
  const auto scan = [&] {
    for (int round = 0; round < 25; ++round)
      db.modify<Parcel>("k", [](auto& each) { ++each.scans; });
  };
  std::thread other(scan);
  scan();
  other.join();
  const auto fail = [](Parcel& each) {
    ++each.scans;
    throw Error(Status::aborted("no"));
  };
  EXPECT_ERROR(db.modify<Parcel>("k", fail), "no");
  EXPECT_EQ(db.get<Parcel>("k").value().scans, 50);
  EXPECT_GT(db.ttl("k"), 59min);
  EXPECT_ERROR(db.modify<Parcel>("absent", fail), "not found");
  db.set("k", 1);
  EXPECT_EQ(db.modify<int>("k", [](int number) { return number + 1; }), 2);
}

// The child writes a byte to the pipe for each modify() that has returned.
TEST(Modify, AKillLosesNoChangeAndLeavesNoHalfOfOne) {
  const TemporaryFolder folder;
  const std::string path = folder / "db";
  ashlar::open(path).set("k", Json{{"depot", 0}, {"scans", 0}, {"newer", true}}, {.ttl = 1h});
  Random random(test_seed());
  for (int cycle = 0, acknowledged = 0; cycle < 6; ++cycle) {
    std::array<int, 2> ends{};
    ASSERT_EQ(pipe(ends.data()), 0);
    const pid_t child = fork();
    if (child == 0) {
      Db db = ashlar::open(path);
      const auto durability = cycle % 2 == 0 ? Durability::kProcess : Durability::kDisk;
      do {
        db.modify<Parcel>("k", [](Parcel& each) { each.depot = -++each.scans; },
                          {.durability = durability});
      } while (write(ends[1], "", 1) == 1);
      _exit(1);
    }
    close(ends[1]);
    const int last = acknowledged + static_cast<int>(random.between(1, 200));
    for (char byte = 0; read(ends[0], &byte, 1) == 1;) {
      if (++acknowledged == last) kill(child, SIGKILL);
    }
    close(ends[0]);
    int how = 0;
    ASSERT_EQ(waitpid(child, &how, 0), child);
    ASSERT_TRUE(WIFSIGNALED(how) && WTERMSIG(how) == SIGKILL);

    const Db db = ashlar::open(path);
    const int scans = db.get<Parcel>("k").value().scans;
    EXPECT_THAT(scans, testing::AnyOf(acknowledged, acknowledged + 1));
    EXPECT_EQ(db.count_where("k", {{"depot", -scans}, {"newer", true}}), 1U);
    EXPECT_TRUE(db.ttl("k").has_value());
    acknowledged = scans;
  }
}

}  // namespace
}  // namespace ashlar::plain_structs_test
