// How the engine makes writers wait.
#include <chrono>
#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "base/limits.h"
#include "db/upkeep_test_support.h"
#include "db/write/write_pacer.h"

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

TEST(WritePacer, ChargesTwiceAsMuchBesideAWriterWhoSleeps) {
  EnvWithEventfulSleep env(1);
  WritePacer pacer(env);
  pacer.set_debt(kMaximumImmutableMemtables, 0, 1'100'000);
  pacer.pace(2000, 1, false);  // the first slice is forgotten
  uint64_t beside_us = 0;
  env.during_next_sleep = [&] { beside_us = pacer.pace(2000, 1, false); };
  EXPECT_EQ(pacer.pace(2000, 1, false), 2000u);
  EXPECT_EQ(beside_us, 4000u);
  EXPECT_EQ(pacer.pace(2000, 1, false), 2000u);
}

class EnvThatRefusesTables : public SimEnv {
 public:
  using SimEnv::SimEnv;
  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    if (refuses && path.ends_with(".table")) return Status::io_error("refused");
    return SimEnv::open_file(path, options);
  }
  bool refuses = false;
};

// The second flush fails, so that whoever waits for it is found out.
TEST_F(EnginePacing, OneFlushEndsTheWriteStallOfAllWriters) {
  EnvThatRefusesTables env(1);
  options_.env = &env;
  std::unique_ptr<Engine> engine;
  const auto write = [&] { set(*engine, "key", std::string(500, 'v')); };
  options_.listener = [&](const Event& event) {
    if (event.kind != Event::Kind::kFlushFinished) return;
    env.refuses = true;
    std::thread(write).join();
  };
  engine = open();
  while (!env.refuses && !HasFailure()) write();
  EXPECT_EQ(engine->statistics().memtables, kMaximumImmutableMemtables + 1);
}

}  // namespace
}  // namespace ashlar
