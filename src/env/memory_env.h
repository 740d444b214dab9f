// An Env whose files are in the memory of this process.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "env/env.h"

namespace ashlar {

inline constexpr std::string_view kMemoryFolder = ":memory:";

// Returns an Env for one database, whose only folder is kMemoryFolder. Its files together
// take at most `size_limit` bytes, and a write beyond that is kNoSpace. Temporary files do not
// count, so that queries can sort when the limit is reached. Time, randomness and threads are those
// of `host`, which also gets checkpoints and backups, and must outlive the result.
std::unique_ptr<Env> new_memory_env(Env& host, uint64_t size_limit);

// While it lives, half of the size limit and `more_bytes` are free, however much the files take.
// For the work that leads to less data. `memory_env` is from new_memory_env(), or null.
class Overdraft {
 public:
  explicit Overdraft(Env* memory_env, uint64_t more_bytes = 0);
  ~Overdraft();
  Overdraft(const Overdraft&) = delete;
  Overdraft& operator=(const Overdraft&) = delete;

 private:
  Env* const env_;
  uint64_t bytes_ = 0;
};

}  // namespace ashlar
