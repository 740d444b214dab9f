// How many error replies each error code has had.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/mutex.h"

namespace ashlar::redis {

// Threads: any.
class ErrorCounts {
 public:
  using Counts = std::map<std::string, uint64_t, std::less<>>;

  // The code is the reply's first word. A script can invent codes, so their number is limited.
  void add(std::string_view reply) {
    std::string_view code = reply.substr(0, reply.find(' '));
    if (code.empty() || code.size() > kMaximumCodeBytes ||
        code.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789") != std::string_view::npos) {
      code = "ERR";
    }
    const Locked lock(mutex_);
    if (counts_.size() < kMaximumCodes || counts_.contains(code)) ++counts_[std::string(code)];
  }
  Counts counts() const {
    const Locked lock(mutex_);
    return counts_;
  }
  void clear() {
    const Locked lock(mutex_);
    counts_.clear();
  }

 private:
  static constexpr std::size_t kMaximumCodes = 128;
  static constexpr std::size_t kMaximumCodeBytes = 32;

  mutable Mutex mutex_;
  Counts counts_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
