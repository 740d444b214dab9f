#include "db/write/latest_state.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "db/engine.h"
#include "env/sim/sim_env.h"
#include "env/sim/sim_random.h"

namespace ashlar {
namespace {

class LatestStateTest : public testing::Test {
 protected:
  static constexpr std::size_t kKeys = 16;

  LatestStateTest() {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    auto opened = Engine::open("/db", options);
    EXPECT_TRUE(opened.ok()) << opened.status().to_string();
    engine_ = std::move(opened).value();
  }

  // The one behind the last stands for no end.
  static std::string key_at(std::size_t i) {
    return i == kKeys ? "" : std::string(1, static_cast<char>('a' + i));
  }

  // Sets a key or deletes a range, and notes the commit's sequence for each key.
  void change() {
    const std::size_t from = random_.below(kKeys);
    std::size_t to = from + 1;
    const bool sets = random_.below(4) == 0;
    if (!sets) to += random_.below(std::min<std::size_t>(3, kKeys - from));
    const std::string first = key_at(from);  // the commit looks at them until it is written
    const std::string end = key_at(to);
    const std::string value = random_.below(2) == 0 ? "1" : large_;
    Commit commit;
    if (sets) {
      commit.set(first, value, 0, false);
    } else {
      commit.del_range(first, end);
    }
    ASSERT_TRUE(engine_->write(&commit, {}).ok());
    for (std::size_t i = from; i < to; ++i) changed_[i] = engine_->statistics().sequence;
  }

  void look(const std::function<void(const LatestState&)>& look) {
    class Gate : public CommitGate {
     public:
      explicit Gate(const std::function<void(const LatestState&)>& look) : look_(look) {}
      Status pass(const LatestState& latest, Commit*) override {
        look_(latest);
        return {};
      }

     private:
      const std::function<void(const LatestState&)>& look_;
    } gate(look);
    Commit nothing;
    ASSERT_TRUE(engine_->write_through(&gate, &nothing, {}).ok());
  }

  // Compares what is said of [from, to) with the notes.
  void check(const LatestState& latest, std::size_t from, std::size_t to, SequenceNumber since) {
    const auto is_newer = [&](SequenceNumber sequence) { return sequence > since; };
    std::string key;
    const Result<bool> changed = latest.changed_within(key_at(from), key_at(to), since, &key);
    ASSERT_TRUE(changed.ok());
    ASSERT_EQ(*changed, std::any_of(&changed_[from], &changed_[to], is_newer))
        << key_at(from) << " to " << key_at(to) << " since " << since;
    if (!*changed) return;
    const auto named = static_cast<std::size_t>(key.at(0) - 'a');
    ASSERT_TRUE(named >= from && named < to && is_newer(changed_[named])) << key;
  }

  SimEnv env_{1};
  SimRandom random_{9};
  const std::string large_ = std::string(40'000, 'v');  // a few, and much was added
  std::unique_ptr<Engine> engine_;
  std::array<SequenceNumber, kKeys + 1> changed_{};  // the last commit that changed the key
};

TEST_F(LatestStateTest, KnowsWhichRangesWereChangedSinceWhateverChangedThem) {
  for (int run = 0; run < 20 && !HasFatalFailure(); ++run) {
    const Snapshot before = engine_->take_snapshot();
    for (int step = 0; step < 12; ++step) {
      change();
      if (random_.below(8) != 0) continue;
      ASSERT_TRUE(engine_->flush().ok());
    }
    look([&](const LatestState& latest) {
      for (std::size_t from = 0; from < kKeys; ++from) {
        for (std::size_t to = from + 1; to <= kKeys && !HasFatalFailure(); ++to) {
          check(latest, from, to, before.sequence() + random_.below(13));
        }
      }
    });
  }
}

// What lies in the range is looked at first, and given up for what was added since.
TEST_F(LatestStateTest, FindsTheOneChangeAmongManyKeysThatWereThere) {
  constexpr int kMany = 1000;
  const auto key = [](int number) { return "k" + std::to_string(kMany + number); };
  const auto set = [&](const std::string& changed, const std::string& value) {
    ASSERT_TRUE(engine_->set(changed, value, {}).ok());
  };
  for (int i = 0; i < kMany; ++i) set(key(i), "1");
  const Snapshot before = engine_->take_snapshot();
  set(key(kMany - 1), "2");
  for (int i = 0; i < 2; ++i) set("of another range", large_);
  look([&](const LatestState& latest) {
    std::string changed;
    EXPECT_TRUE(latest.changed_within("k", "l", before.sequence(), &changed).value());
    EXPECT_EQ(changed, key(kMany - 1));
    EXPECT_FALSE(latest.changed_within("k", changed, before.sequence(), &changed).value());
  });
}

}  // namespace
}  // namespace ashlar
