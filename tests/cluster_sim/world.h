// The time, the randomness and the trace of one simulated run.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "ashlar/status.h"
#include "support/random.h"

namespace ashlar::cluster_sim {

// All times are in nanoseconds from the start of the run.
inline constexpr uint64_t kMicrosecond = 1000;
inline constexpr uint64_t kMillisecond = 1000 * kMicrosecond;
inline constexpr uint64_t kSecond = 1000 * kMillisecond;

struct Outcome {
  std::string failure;  // the first; empty if every check held
  uint64_t trace = 0;   // a hash of every packet, log line and reply, with their times
  std::map<std::string, uint64_t, std::less<>> counts;  // of the events, by name
};

// Threads: one. Events of the same time run in the order in which they were scheduled.
class World {
 public:
  using Event = std::function<void()>;

  World(uint64_t seed, bool prints_trace) : random(seed), prints_trace_(prints_trace) {}

  uint64_t now() const { return now_; }
  void after(uint64_t delay, Event event) { events_.emplace(now_ + delay, std::move(event)); }
  // Both end early after a failure. The second returns whether the condition came true.
  void run_for(uint64_t duration);
  bool run_until(uint64_t timeout, const std::function<bool()>& condition);

  // Adds to the trace.
  void hash(std::string_view bytes);
  // Also counts the event, and prints it in a replay. `node` is 0 for none.
  void note(uint32_t node, std::string_view event, std::string_view detail = {});
  void fail(const std::string& reason);
  // Returns status.ok(), and fails the run otherwise.
  bool expect(const Status& status, std::string_view action);
  bool has_failed() const { return !outcome_.failure.empty(); }
  const Outcome& outcome() const { return outcome_; }

  template <typename Items>
  auto pick(const Items& items) {
    return items[random.below(items.size())];
  }

  Random random;

 private:
  const bool prints_trace_;
  uint64_t now_ = 0;
  std::multimap<uint64_t, Event> events_;
  Outcome outcome_;
};

}  // namespace ashlar::cluster_sim
