// Lets one writer whom others keep in conflict go first.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "env/env.h"

namespace ashlar {

// A transaction that reads and writes what others write all the time may meet one of them at each
// attempt, for ever. Whoever has the turn meets nobody: all other writers wait, until he has
// committed or his time is over.
//
// Threads: any.
class WriteTurn {
 public:
  // Longer than this nobody has to wait, and only for one who has met others a dozen times.
  static constexpr std::chrono::milliseconds kLongest{512};

  // Names a thread, a transaction, or a server's client.
  using Holder = uint64_t;
  static Holder this_thread();

  explicit WriteTurn(Env& env) : env_(env) {}

  // Gives it to `holder`, unless another one has it, or a holder whose time was not
  // enough has had it a moment ago: then others would wait for nothing again.
  bool take(std::chrono::milliseconds time, Holder holder = this_thread());
  // These two do nothing unless the first argument names the holder.
  void hand_over(Holder from, Holder to) noexcept { holder_.compare_exchange_strong(from, to); }
  void end(Holder holder) noexcept;
  // As end(), but no turn is granted for as long as this one has lasted.
  void end_and_rest(Holder holder);
  // The longest that `writer` has to wait; 0 if it may commit.
  uint64_t wait_ns(Holder writer);
  // Ends it, if it is the calling thread's.
  void end() noexcept {
    if (ends_ns_.load(std::memory_order_relaxed) != 0) [[unlikely]]
      end(this_thread());
  }
  // Whether some thread has it, or had it and let its time run out.
  bool is_taken() const { return ends_ns_.load(std::memory_order_relaxed) != 0; }
  // To be called before each commit, without any lock: waits while another thread has it.
  void wait() {
    if (ends_ns_.load(std::memory_order_relaxed) != 0) [[unlikely]]
      wait_for_others();
  }

 private:
  void wait_for_others();

  Env& env_;
  // Ends a turn that took all of its time.
  void expire(uint64_t ends);

  std::atomic<uint64_t> ends_ns_{0};   // 0: nobody has it
  std::atomic<uint64_t> lasts_ns_{0};  // how long the last one was to last
  std::atomic<uint64_t> next_ns_{0};   // when there may be another
  std::atomic<Holder> holder_{0};
};

}  // namespace ashlar
