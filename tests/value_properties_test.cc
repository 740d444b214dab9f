// A value of a standard type is refused, or it comes back equal, a filter on it finds it, and it
// sorts as C++ sorts it. An array sorts by its least element, so only scalars are sorted here.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <deque>
#include <filesystem>
#include <forward_list>
#include <limits>
#include <list>
#include <map>
#include <set>
#include <tuple>
#include <unordered_map>
#include <unordered_set>

#include "ashlar/ashlar.h"
#include "support/random.h"

namespace ashlar::value_properties_test {
namespace {

constexpr int kValuesPerType = 60;

enum class Level : int8_t { kLow = -1, kMiddle = 0, kHigh = 1 };

// Makes random values, and notes whether one of them is beyond JSON.
class Values {
 public:
  explicit Values(uint64_t seed) : random_(seed) {}

  bool take_invalid() { return std::exchange(has_invalid_, false); }

  template <typename T>
  T make() {
    std::remove_const_t<T> value{};
    fill(&value);
    return value;
  }

 private:
  void fill(std::nullptr_t* /*value*/) {}
  void fill(bool* value) { *value = random_.one_in(2); }
  void fill(Level* value) { *value = random_.one_in(2) ? Level::kLow : Level::kHigh; }

  template <std::integral T>
  void fill(T* value) {
    using Limits = std::numeric_limits<T>;
    const std::array all{Limits::min(), Limits::max(), static_cast<T>(Limits::max() - 1),
                         static_cast<T>(random_.below(3)), static_cast<T>(random_.next())};
    *value = pick(all);
  }

  template <std::floating_point T>
  void fill(T* value) {
    using Limits = std::numeric_limits<T>;
    using Bits = std::conditional_t<sizeof(T) == sizeof(uint32_t), uint32_t, uint64_t>;
    const T any = std::bit_cast<T>(static_cast<Bits>(random_.next()));
    *value = pick(std::array{any, any, any, T{-0.0}, T{1} / 10, static_cast<T>(random_.next()),
                             static_cast<T>(random_.below(3)), Limits::lowest(),
                             Limits::denorm_min(), Limits::infinity(), Limits::quiet_NaN()});
    has_invalid_ = has_invalid_ || !std::isfinite(*value);
  }

  void fill(std::string* value) {
    using namespace std::string_view_literals;
    constexpr std::array kPieces{"a"sv,  "Z"sv,  "1"sv,  "$gt"sv,    "."sv,      "\""sv,
                                 "\\"sv, "\0"sv, "\n"sv, "\u00e9"sv, "\uffff"sv, "\U0001f600"sv};
    for (uint64_t left = random_.below(4); left > 0; --left) value->append(pick(kPieces));
    if (!random_.one_in(40)) return;
    value->append(random_.one_in(2) ? "\xff" : "\xed\xa0\x80");
    has_invalid_ = true;
  }
  void fill(std::filesystem::path* value) { *value = make<std::string>(); }

  void fill(Time* value) {
    const auto span = static_cast<uint64_t>((Time::max() - Time::min()).count());
    *value = pick(std::array{Time::min(), Time::max(), Time(),
                             Time::min() + std::chrono::milliseconds(random_.below(span))});
  }

  template <typename... Parts>
  void fill(std::tuple<Parts...>* value) {
    *value = {make<Parts>()...};
  }
  template <typename First, typename Second>
  void fill(std::pair<First, Second>* value) {
    *value = {make<First>(), make<Second>()};
  }
  template <typename T, std::size_t kSize>
  void fill(std::array<T, kSize>* value) {
    for (T& each : *value) fill(&each);
  }
  template <std::ranges::range Container>
  void fill(Container* value) {
    if constexpr (requires { typename Container::mapped_type; }) {
      for (uint64_t left = random_.below(4); left > 0; --left) {
        auto key = make<typename Container::key_type>();
        if (!value->contains(key)) fill(&(*value)[key]);
      }
    } else {
      std::vector<typename Container::value_type> all;
      for (uint64_t left = random_.below(4); left > 0; --left)
        all.push_back(make<typename Container::value_type>());
      *value = Container(all.begin(), all.end());
    }
  }

  // Any nesting of the other types.
  void fill(Json* value) {
    const std::array makers{&Values::as_json<std::nullptr_t>,
                            &Values::as_json<bool>,
                            &Values::as_json<int64_t>,
                            &Values::as_json<uint64_t>,
                            &Values::as_json<float>,
                            &Values::as_json<double>,
                            &Values::as_json<std::string>,
                            &Values::as_json<Time>,
                            &Values::as_json<std::list<Json>>,
                            &Values::as_json<std::pair<Level, Json>>,
                            &Values::as_json<std::map<std::string, Json>>,
                            &Values::as_json<std::map<int, Json>>};
    const bool is_binary = random_.one_in(100);
    has_invalid_ = has_invalid_ || is_binary;
    *value = is_binary ? Json::binary({1, 2}) : (this->*pick(makers))();
  }
  template <typename T>
  Json as_json() {
    return make<T>();
  }

  template <typename T, std::size_t kSize>
  T pick(const std::array<T, kSize>& all) {
    return all[random_.below(kSize)];
  }

  Random random_;
  bool has_invalid_ = false;
};

class ValueProperties : public testing::Test {
 protected:
  // Returns the values that were stored. The document {"v": value} of each is under its position.
  template <typename T>
  std::vector<T> store() {
    db_.del_range("", "");
    std::vector<T> stored;
    for (int round = 0; round < kValuesPerType; ++round) {
      const T value = values_.make<T>();
      const std::string key = make_key("d", stored.size());
      if (values_.take_invalid()) {
        EXPECT_THROW(db_.set(key, value), Error);
        EXPECT_THROW(db_.count_where("d", {{"v", {{"$eq", value}}}}), Error);
        EXPECT_FALSE(db_.exists(key));
        continue;
      }
      db_.set("alone", value);
      EXPECT_TRUE(db_.get<T>("alone") == std::make_optional<T>(value))
          << db_.get("alone").value_or(Json());
      db_.set(key, {{"v", value}});
      EXPECT_TRUE(db_.get_path<T>(key, "v") == std::make_optional<T>(value))
          << db_.get(key).value_or(Json());
      stored.push_back(value);
    }
    EXPECT_GT(stored.size(), 0U);
    return stored;
  }

  std::vector<std::string> keys_of(const Json& filter, const QueryOptions& options) const {
    std::vector<std::string> keys;
    for (const auto& row : db_.find("d", filter, options)) keys.push_back(row.key);
    return keys;
  }

  void expect_found(const auto& value, std::size_t position) const {
    const std::string key = make_key("d", position);
    EXPECT_EQ(db_.count_where("d", {{"v", {{"$eq", value}}}, {"$key", key}}), 1U) << Json(value);
  }

  template <typename T>
  void check() {
    SCOPED_TRACE(seed_text(seed_) + ", " + typeid(T).name());
    const std::vector<T> stored = store<T>();
    for (std::size_t at = 0; at < stored.size(); ++at) expect_found(stored[at], at);
  }

  template <typename T>
  void check_scalar() {
    SCOPED_TRACE(seed_text(seed_) + ", " + typeid(T).name());
    const std::vector<T> stored = store<T>();
    std::multimap<T, std::string> ordered;
    for (std::size_t at = 0; at < stored.size(); ++at)
      ordered.emplace(stored[at], make_key("d", at));
    std::vector<std::string> sorted;
    for (const auto& each : ordered) sorted.push_back(each.second);
    db_.create_index("v", {.prefix = "d", .fields = {"v"}});
    for (const char* plan : {"scan", "index v"}) {
      EXPECT_EQ(keys_of(Json::object(), {.sort = {"v"}, .plan = plan}), sorted) << plan;
      for (const T& value : stored) {
        EXPECT_EQ(db_.count_where("d", {{"v", value}}, {.plan = plan}), ordered.count(value))
            << Json(value) << ", " << plan;
      }
    }
    db_.drop_index("v");
  }

  template <typename... Types>
  void check_all() {
    (check<Types>(), ...);
  }
  template <typename... Types>
  void check_scalars() {
    (check_scalar<Types>(), ...);
  }

  const uint64_t seed_ = test_seed();
  Values values_{seed_};
  Db db_ = memory();
};

TEST_F(ValueProperties, Scalars) {
  check_scalars<bool, char, int8_t, uint16_t, int, char32_t, int64_t, uint64_t, float, double,
                Level, std::string, Time>();
}

TEST_F(ValueProperties, Containers) {
  check_all<std::filesystem::path, std::u16string, std::vector<bool>, std::vector<uint8_t>,
            std::array<float, 2>, std::deque<std::list<uint64_t>>, std::forward_list<Time>,
            std::set<std::string>, std::unordered_set<int64_t>,
            std::vector<std::pair<std::string, double>>, std::map<int, std::tuple<bool, Level>>,
            std::unordered_map<std::string, std::vector<int>>>();
}

TEST_F(ValueProperties, AnyNesting) {
  for (int round = 0; round < 10; ++round) check<Json>();
}

TEST_F(ValueProperties, AnAmountFromJsonIsAnInteger) {
  for (const Json& amount : {Json(0.5), Json(UINT64_MAX), Json(true)})
    EXPECT_THROW(db_.increment("n", amount), Error) << amount;
  EXPECT_EQ(db_.increment("n", Json(-2)), -2);
  EXPECT_EQ(db_.increment("n", Json(3.0)), 1);
}

}  // namespace
}  // namespace ashlar::value_properties_test
