// Raft's ReadIndex: a leader confirms that it still leads before it answers a read.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"

namespace ashlar::cluster {

// One round is in flight. It serves all reads that arrived before it began, and no later one.
//
// Threads: the Raft loop.
class ReadRounds {
 public:
  using Callback = std::function<void(bool is_confirmed)>;

  // `nonce` is random, so that no context of an earlier process is used again.
  explicit ReadRounds(uint64_t nonce) : nonce_(nonce) {}
  ~ReadRounds() { fail(); }

  void add(Callback callback) { waiting_.push_back(std::move(callback)); }

  // The context of a round to begin now; empty if there is none.
  std::string_view begin() {
    if (waiting_.empty() || !in_flight_.empty()) return {};
    in_flight_.swap(waiting_);
    context_.clear();
    append_fixed(&context_, nonce_);
    append_varint(&context_, ++rounds_);
    return context_;
  }

  // One callback for all reads of that round; null if it is not the one in flight.
  Callback finish(std::string_view context) {
    if (in_flight_.empty() || context != context_) return nullptr;
    return [callbacks = std::exchange(in_flight_, {})](bool is_confirmed) {
      for (const Callback& callback : callbacks) callback(is_confirmed);
    };
  }

  // The reads of the round in flight wait for the next one.
  void start_over() {
    for (Callback& callback : std::exchange(in_flight_, {})) add(std::move(callback));
  }

  void fail() {
    for (const Callback& callback : std::exchange(in_flight_, {})) callback(false);
    for (const Callback& callback : std::exchange(waiting_, {})) callback(false);
  }

 private:
  const uint64_t nonce_;
  uint64_t rounds_ = 0;
  std::string context_;
  std::vector<Callback> in_flight_;
  std::vector<Callback> waiting_;
};

}  // namespace ashlar::cluster
