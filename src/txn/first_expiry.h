// Of the entries that a transaction has read from its snapshot, the one that expires first.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/head_mark.h"

namespace ashlar {

// Threads: one at a time.
class FirstExpiry {
 public:
  // `expiry` is the entry's expiry field, which may mark a head.
  void note(std::string_view key, uint64_t expiry) {
    const uint64_t deadline_ms = deadline_of(expiry);
    if (deadline_ms == 0 || deadline_ms >= deadline_ms_) return;
    key_.assign(key);
    deadline_ms_ = deadline_ms;
  }

  bool exists() const { return deadline_ms_ != UINT64_MAX; }
  uint64_t deadline_ms() const { return deadline_ms_; }
  const std::string& key() const { return key_; }

 private:
  uint64_t deadline_ms_ = UINT64_MAX;
  std::string key_;
};

}  // namespace ashlar
