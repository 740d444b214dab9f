// The keys of numbered documents: a prefix followed by 1, 2, 3 and so on.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "tools/backend/backend.h"

namespace ashlar::tools {

// Threads: one.
class KeyNumbers {
 public:
  explicit KeyNumbers(std::string prefix) : prefix_(std::move(prefix)) {}

  // Continues after the highest number in `db`. Scans the keys that have a digit after the prefix.
  Status skip_used(Backend& db);
  std::string next() { return prefix_ + std::to_string(++last_); }

 private:
  std::string prefix_;
  uint64_t last_ = 0;
};

}  // namespace ashlar::tools
