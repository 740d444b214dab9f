#include "types/hash.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "env/sim/sim_env.h"
#include "txn/transaction_state.h"

namespace ashlar::redis::hash_test {
namespace {

constexpr Key kKey{0, "k"};

struct Field {
  std::string value;
  uint64_t deadline_ms = 0;
};

// The parameter is the number of names; the last ones are long.
class HashTest : public testing::TestWithParam<int> {
 protected:
  HashTest() {
    engine_ = Engine::open("/db", {.memory_budget = std::size_t{64} << 20, .env = &env_}).value();
  }

  void pass_time() {
    if (transaction_) {
      ASSERT_TRUE(transaction_->commit().ok());
    }
    env_.advance(std::chrono::milliseconds(random_() % 4));
    transaction_ = std::make_unique<TransactionState>(*engine_, TransactionOptions{});
    store_ = std::make_unique<Store>(*transaction_, ids_);
    const auto has_passed = [&](uint64_t at_ms) { return at_ms != 0 && at_ms <= store_->now_ms(); };
    std::erase_if(model_, [&](const auto& field) { return has_passed(field.second.deadline_ms); });
    if (has_passed(key_ms_)) model_.clear();
    if (model_.empty()) key_ms_ = 0;
  }

  uint64_t some_deadline(uint64_t scale) { return store_->now_ms() + 1 + random_() % scale; }

  void change() {
    const auto number = static_cast<int>(random_() % GetParam());
    const std::string name = std::string(number >= 36 ? 1100 : 0, 'n') + std::to_string(number);
    const bool exists = model_.contains(name);
    Hash hash = Hash::open(*store_, kKey).value();
    ASSERT_EQ(hash.get_member(name, nullptr).value(), exists);
    const uint64_t action = random_() % 20;
    if (action < 14) {
      const bool keeps_deadline = action % 2 == 0;
      Field& field = model_[name];
      field = {std::to_string(random_() % 100), keeps_deadline ? field.deadline_ms : 0};
      ASSERT_EQ(hash.put_member(name, field.value, keeps_deadline).value(), !exists);
      if (action > 0) field.deadline_ms = some_deadline(uint64_t{4} * GetParam());
      ASSERT_TRUE(hash.set_deadline(name, field.deadline_ms).ok());
    } else if (action < 18) {
      ASSERT_EQ(hash.erase_member(name).value(), model_.erase(name) == 1);
    } else if (action == 18) {
      ASSERT_TRUE(hash.reclaim(200).ok());
    } else if (exists) {
      key_ms_ = random_() % 2 == 0 ? 0 : some_deadline(200);
      hash.collection().set_expires_at_ms(key_ms_);
    }
    ASSERT_TRUE(hash.save().ok());
  }

  void compare() {
    Object object;
    ASSERT_TRUE(store_->describe(kKey, &object).ok());
    ASSERT_EQ(object.exists(), !model_.empty());
    ASSERT_EQ(object.expires_at_ms, key_ms_);
    Hash hash = Hash::open(*store_, kKey).value();
    ASSERT_TRUE(hash.verify().ok());
    ASSERT_TRUE(hash.count_expired().ok());
    ASSERT_EQ(hash.size(), model_.size());
    const auto check = [&](std::string_view name, std::string_view value) {
      const Field& field = model_.at(std::string(name));
      EXPECT_EQ(value, field.value);
      EXPECT_EQ(hash.deadline(name).value(), field.deadline_ms);
      return Status();
    };
    ASSERT_EQ(hash.members().to_vector().size(), model_.size());
    ASSERT_EQ(hash.scan_members(0, 1000, check).value(), 0U);
    ASSERT_TRUE(model_.empty() || hash.random_member(random_(), check).ok());
  }

  SimEnv env_{1};
  std::unique_ptr<Engine> engine_;
  CollectionIds ids_{1};
  std::unique_ptr<TransactionState> transaction_;
  std::unique_ptr<Store> store_;
  std::mt19937_64 random_{7};
  std::map<std::string, Field> model_;
  uint64_t key_ms_ = 0;
};

// [FIELD-1] [FIELD-2]
TEST_P(HashTest, AgreesWithAModelWhileTimePasses) {
  pass_time();
  for (int step = 0; step < 3000; ++step) {
    ASSERT_NO_FATAL_FAILURE(change()) << step;
    pass_time();
    ASSERT_NO_FATAL_FAILURE(compare()) << step;
  }
}

TEST_P(HashTest, AReaderBesideAnOlderBatchDoubtsAnExpiry) {
  pass_time();
  const uint64_t begun_ms = store_->now_ms();
  Hash hash = Hash::open(*store_, kKey).value();
  for (int i = 0; i < GetParam(); ++i)
    ASSERT_TRUE(hash.put_member(std::to_string(i), "value").ok());
  ASSERT_TRUE(hash.set_deadline("0", begun_ms + 1).ok() && hash.save().ok());
  while (store_->now_ms() == begun_ms) pass_time();
  store_->doubt_expiries_after(begun_ms);
  Hash later = Hash::open(*store_, kKey).value();
  EXPECT_TRUE(later.get_member("1", nullptr).value() && !store_->has_met_recent_expiry());
  EXPECT_TRUE(!later.get_member("0", nullptr).value() && store_->has_met_recent_expiry());
}

TEST_P(HashTest, AnEqualValueOfALargeHashIsNotWrittenAgain) {
  pass_time();
  Hash hash = Hash::open(*store_, kKey).value();
  ASSERT_TRUE(hash.put_member("f", "value").ok() && hash.collection().spill().ok());
  const std::size_t before = transaction_->held_bytes();
  EXPECT_FALSE(hash.put_member("f", "value").value());
  EXPECT_EQ(transaction_->held_bytes(), before);
}

INSTANTIATE_TEST_SUITE_P(Names, HashTest, testing::Values(3, 40));

}  // namespace
}  // namespace ashlar::redis::hash_test
