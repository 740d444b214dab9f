// What lies between the attempts of a transaction that met others.
#pragma once

#include "db/engine.h"

namespace ashlar {

// The random pause after so many conflicts in a row, and the length of the next attempt's write
// turn (db/write/write_turn.h), which is 0 for the first few.
std::chrono::microseconds pause_after(int conflicts, Env& env);
std::chrono::milliseconds turn_after(int conflicts);

// Ownership: the engine must outlive it.
// Threads:   that which made it.
class BackOff {
 public:
  explicit BackOff(Engine& engine) : engine_(engine) {}
  // Whichever way the attempts have ended, nobody waits for them any more.
  ~BackOff() {
    if (conflicts_ > 0) engine_.end_turn();
  }
  BackOff(const BackOff&) = delete;
  BackOff& operator=(const BackOff&) = delete;

  // To be called behind each that met another transaction. Waits, at most 20 ms at a time, and from
  // the fifth time on has others wait for this thread's next commit (db/write/write_turn.h).
  void pause();
  // For an update_where or delete_where whose attempt, begun at that monotonic time, has had a
  // conflict. kConflict, with advice, if it should not be tried again. Otherwise the next turn will
  // cover such an attempt, if any turn can.
  Status check_query_retry(uint64_t begun_ns);

 private:
  Engine& engine_;
  int conflicts_ = 0;
  // From check_query_retry().
  int long_attempts_ = 0;
  std::chrono::milliseconds attempts_time_{0};
  std::chrono::milliseconds needed_turn_{0};
};

}  // namespace ashlar
