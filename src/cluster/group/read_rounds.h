// Raft's ReadIndex: a leader confirms that it still leads before it answers a read.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"

namespace ashlar::cluster {

// A round serves all reads that arrived before it began, and no later one. Between nearby nodes one
// round is in flight; over a long distance they overlap, so that a read takes one round trip.
//
// Threads: the state machine's.
class ReadRounds {
 public:
  using Callback = std::function<void(bool is_confirmed)>;

  // `nonce` is random, so that no context of an earlier process is used again.
  explicit ReadRounds(uint64_t nonce) : nonce_(nonce) {}

  void add(Callback callback) { waiting_.push_back(std::move(callback)); }

  // When the next round may begin; UINT64_MAX if none is due.
  uint64_t next_ns() const {
    if (waiting_.empty() || in_flight_.size() == kMaximumRounds) return UINT64_MAX;
    return in_flight_.empty() ? 0 : begun_ns_ + kOverlapNs;
  }

  // Returns the new round's context.
  std::string begin(uint64_t now_ns) {
    begun_ns_ = now_ns;
    Round& round = in_flight_.emplace_back();
    append_fixed(&round.context, nonce_);
    append_varint(&round.context, ++rounds_);
    round.reads.swap(waiting_);
    return round.context;
  }

  // One callback for all reads of that round; null unless it is the oldest in flight.
  Callback finish(std::string_view context) {
    if (in_flight_.empty() || context != in_flight_.front().context) return nullptr;
    Callback all = [reads = std::move(in_flight_.front().reads)](bool is_confirmed) {
      for (const Callback& read : reads) read(is_confirmed);
    };
    in_flight_.pop_front();
    return all;
  }

  // The reads of the rounds in flight wait for the next one.
  void start_over() {
    for (; !in_flight_.empty(); in_flight_.pop_front()) {
      for (Callback& read : in_flight_.front().reads) add(std::move(read));
    }
  }

  void fail() {
    start_over();
    for (const Callback& read : std::exchange(waiting_, {})) read(false);
  }

 private:
  static constexpr uint64_t kOverlapNs = 3'000'000;
  static constexpr std::size_t kMaximumRounds = 32;

  struct Round {
    std::string context;
    std::vector<Callback> reads;
  };

  const uint64_t nonce_;
  uint64_t rounds_ = 0;
  uint64_t begun_ns_ = 0;
  std::deque<Round> in_flight_;
  std::vector<Callback> waiting_;
};

}  // namespace ashlar::cluster
