// An engine in a process that hosts many.
#include <gtest/gtest.h>

#include <string>

#include "db/upkeep_test_support.h"

namespace ashlar::engine_hosting_test {
namespace {

using std::chrono::milliseconds;

using HostedEngine = EngineUpkeep;

TEST_F(HostedEngine, WithAnExternalLogTheWalIsSyncedOnRequestOrAfterASecond) {
  options_.env = &env_;
  options_.durability = Durability::kProcess;
  const auto engine =
      Engine::open("/hosted", options_, Engine::Role::kLeader, {.has_external_log = true}).value();
  const auto is_synced = [&] { return engine->log_writer()->durable() >= engine->log_end(); };
  set(*engine, "key", "1");
  let_pass(milliseconds(500));
  EXPECT_FALSE(is_synced());
  let_pass(milliseconds(500));
  EXPECT_TRUE(is_synced());
  set(*engine, "key", "2");
  ASSERT_TRUE(engine->sync().ok());
  EXPECT_TRUE(is_synced());
}

TEST_F(HostedEngine, ExtraCacheMemoryIsUsedAndGivenBack) {
  constexpr std::size_t kBudget = Options::kMinimumMemoryBudget;
  constexpr std::size_t kValueBytes = 500;
  options_.memory_budget = kBudget;
  const auto engine = open();
  for (uint64_t i = 0; i < kBudget / kValueBytes; ++i) {
    set(*engine, std::to_string(1'000'000 + i), noise(kValueBytes, i));
  }
  ASSERT_TRUE(engine->compact().ok());
  engine->set_extra_cache_bytes(2 * kBudget);
  let_pass(milliseconds(3000));
  EXPECT_GT(engine->memory_budget().used(MemoryUse::kTable), kBudget);
  EXPECT_EQ(engine->statistics().memory_budget, 3 * kBudget);
  engine->set_extra_cache_bytes(0);
  let_pass(milliseconds(3000));
  EXPECT_LE(engine->memory_budget().used(), kBudget);
}

}  // namespace
}  // namespace ashlar::engine_hosting_test
