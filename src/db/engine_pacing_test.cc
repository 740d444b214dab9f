// How the engine makes writers wait.
#include <chrono>
#include <functional>
#include <future>
#include <utility>

#include "db/upkeep_test_support.h"

namespace ashlar {
namespace {

using EnginePacing = EngineUpkeep;

class EnvWithEventfulSleep : public SimEnv {
 public:
  using SimEnv::SimEnv;
  void sleep(std::chrono::microseconds duration) override {
    if (during_next_sleep) std::exchange(during_next_sleep, nullptr)();
    SimEnv::sleep(duration);
  }
  std::function<void()> during_next_sleep;
};

TEST_F(EnginePacing, OthersCommitWhileAWriterPausesForTheLog) {
  EnvWithEventfulSleep env(1);
  options_.env = &env;
  options_.memory_budget = 256 << 20;
  const auto engine = open();
  std::future<void> other;
  env.during_next_sleep = [&] {
    other = std::async(std::launch::async, [&] { set(*engine, "other", "value"); });
    EXPECT_EQ(other.wait_for(std::chrono::seconds(30)), std::future_status::ready);
  };
  for (int i = 0; i < 8000 && !other.valid(); ++i) set(*engine, "key", std::string(1000, 'v'));
  EXPECT_TRUE(other.valid());
}

}  // namespace
}  // namespace ashlar
