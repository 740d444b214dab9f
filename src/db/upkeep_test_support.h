// Engines on a simulated disk, whose time passes when a test says so.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "db/engine.h"
#include "env/sim/sim_env.h"

namespace ashlar {

class EngineUpkeep : public testing::Test {
 protected:
  EngineUpkeep() {
    env_.record_history(false);
    options_.memory_budget = Options::kMinimumMemoryBudget;
    options_.durability = Durability::kProcess;
    options_.scrub_bytes_per_second = 0;
    options_.env = &env_;
    options_.listener = [this](const Event& event) {
      if (event.kind == Event::Kind::kCorruptionFound) told_.emplace_back(event.message);
    };
  }

  std::unique_ptr<Engine> open() { return Engine::open("db", options_).value(); }
  std::unique_ptr<Engine> open_for_reading() {
    Options reading = options_;
    reading.read_only = true;
    return Engine::open("db", reading).value();
  }
  static void set(Engine& engine, const std::string& key, const std::string& value) {
    const Status status = engine.set(key, value, {});
    ASSERT_TRUE(status.ok()) << status.to_string();
  }
  // Values that don't shrink by compression.
  static std::string noise(std::size_t bytes, uint64_t seed) {
    std::string out(bytes, '\0');
    for (char& byte : out) {
      seed = seed * 6364136223846793005u + 1442695040888963407u;
      byte = static_cast<char>(seed >> 56);
    }
    return out;
  }
  void fill(Engine& engine, const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) {
      set(engine, prefix + std::to_string(1000 + i), noise(900, static_cast<uint64_t>(i)));
    }
    ASSERT_TRUE(engine.flush().ok());
  }
  std::string file_with(const std::string& ending) {
    for (const std::string& file : env_.files_below("db")) {
      if (file.ends_with(ending)) return file;
    }
    ADD_FAILURE() << "no file " << ending;
    return "";
  }
  void let_pass(std::chrono::milliseconds time) {
    constexpr std::chrono::milliseconds kStep{20};
    for (std::chrono::milliseconds passed{0}; passed < time; passed += kStep) {
      env_.advance(kStep);
      env_.run_background();
    }
  }
  // Until the scrubber is through once.
  void scrub_once(const Engine& engine) {
    for (int i = 0; i < 3000 && engine.statistics().scrub_passes == 0; ++i) {
      let_pass(std::chrono::milliseconds(20));
    }
    ASSERT_EQ(engine.statistics().scrub_passes, 1u);
  }

  SimEnv env_{1};
  Options options_;
  std::vector<std::string> told_;
};

}  // namespace ashlar
