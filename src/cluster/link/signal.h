// How a request waits for other nodes, on a real thread or in the simulation.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace ashlar::cluster {

// A request waits so long for leaders and locks. A change of leader takes a few seconds.
inline constexpr uint64_t kRequestTimeoutNs = 15'000'000'000;

// The pause before the next attempt grows, so that many waiting requests cost little.
constexpr uint64_t retry_pause_ns(uint64_t waited_ns) {
  return std::clamp<uint64_t>(waited_ns / 16, 20'000'000, 250'000'000);
}

// What a waiting request tells its RequestPool.
enum class WaitKind : unsigned char {
  kLong,        // it gives up its place at once
  kRoundTrip,   // it does so if the answer is late
  kWithMemory,  // it keeps its place
};

constexpr WaitKind wait_holding(std::size_t bytes, WaitKind usual = WaitKind::kRoundTrip) {
  return bytes > (std::size_t{256} << 10) ? WaitKind::kWithMemory : usual;
}

// An event that happens once.
//
// Threads: any sets it, and any number wait.
class Signal {
 public:
  virtual ~Signal() = default;
  virtual void set() = 0;
  // False at the deadline. UINT64_MAX is none.
  virtual bool wait_until(uint64_t deadline_ns, WaitKind kind) = 0;
};

}  // namespace ashlar::cluster
