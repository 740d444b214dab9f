// What a run was asked for; `kvbench run --help` says what each of these means.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "harness/engine.h"
#include "harness/keys.h"

namespace kvb {

inline constexpr double kNoLimitS = 1e7;
inline constexpr const char* kStandardOutput = "/dev/stdout";

struct Config {
  std::string engine;
  OpenOptions open;
  bool reuses_folder = false;
  bool keeps_folder = false;

  std::vector<std::string> workloads;
  uint64_t record_count = 5'000'000;
  uint64_t operation_count = 1'000'000;
  uint64_t seed = 42;
  KeyShape key_shape = KeyShape::kDecimal;
  std::size_t value_bytes = 100;
  bool mixes_value_sizes = false;

  double limit_s = kNoLimitS;
  double quiet_wait_s = 0;

  std::string results_path = kStandardOutput;
  std::string tag = "main";
  int repetition = 0;

  std::vector<std::string> command_line;  // which all of this came from
};

}  // namespace kvb
