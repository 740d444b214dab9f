// Whether a transaction that has conflicted runs again, when, and with which privileges.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

#include "api/backend.h"
#include "env/env.h"

namespace ashlar {

// Ownership: the environment and the counter must outlive it.
// Threads:   one at a time.
class RetryPolicy {
 public:
  // `rivals` counts the database's policies that have had a conflict, and may be null.
  RetryPolicy(Env& env, int retries, bool is_connected, std::atomic<int>* rivals)
      : env_(env), retries_(retries), is_connected_(is_connected), rivals_(rivals) {}
  ~RetryPolicy();
  RetryPolicy(const RetryPolicy&) = delete;
  RetryPolicy& operator=(const RetryPolicy&) = delete;

  api::Attempt begin();
  // The pause before the next attempt; nullopt after the last one.
  std::optional<std::chrono::microseconds> after_conflict();

 private:
  Env& env_;
  const int retries_;
  const bool is_connected_;
  std::atomic<int>* const rivals_;
  int conflicts_ = 0;
  uint64_t begun_ns_ = 0;
  std::chrono::microseconds spread_{0};
};

}  // namespace ashlar
