// Whether the system has huge pages at hand.
#pragma once

#include <atomic>
#include <chrono>

namespace ashlar {

// A virtual machine gives free memory back to its host in huge pieces, some seconds after it became
// free. A huge page that is taken then costs milliseconds, seven times as much as as many small
// ones, which the system keeps back; one of memory that was used a moment ago costs a tenth of
// that. Which of them is next shows only when it is taken. So one is tried, and another one behind
// it as long as they are quick; behind a slow one there is a pause, which gets longer if that goes
// on. Where small pages are as slow, as on a machine whose page tables are kept in software, there
// is none.
//
// Threads: any.
class HugePageSupply {
 public:
  using Clock = std::chrono::steady_clock;

  // What a huge page may take, as a multiple of as many small ones. Those who look into it at
  // random make up for much, as each finds his place sooner; who goes through it in order for
  // little.
  static constexpr int kWorthAtRandom = 6;
  static constexpr int kWorthInOrder = 2;

  explicit HugePageSupply(int worth = kWorthAtRandom) : worth_(worth) {}
  // Of this system, for memory that is used in one way or the other: what one part of the process
  // has found out helps the others.
  static HugePageSupply& of_system(bool in_order = false);

  bool worth_trying(Clock::time_point now) const {
    return now.time_since_epoch().count() >= not_before_.load(std::memory_order_relaxed);
  }
  // Whether that is much longer than as many small pages take, as far as is known.
  bool is_slow(Clock::duration took) const {
    return took.count() >= slow_.load(std::memory_order_relaxed);
  }
  // Whether it has been found out what small pages take.
  bool compared() const { return samples_.load(std::memory_order_relaxed) >= kSamples; }
  // Told how much of it taking as many small ones took, and touching each; zero if that failed. The
  // quickest of the first few counts, as any one may have had to wait for something else.
  void compare_with(Clock::duration small_pages);
  // Told of each page that was tried: how much of a processor's time taking it took, and when that
  // ended.
  void note(Clock::duration took, Clock::time_point now);

 private:
  // Clearing a huge page takes 0.1 ms; getting it from a host first, 3 and more.
  static constexpr Clock::duration kSlow = std::chrono::milliseconds(1);

  // No page is worth so long.
  static constexpr Clock::duration kSlowest = std::chrono::milliseconds(10);
  static constexpr int kSamples = 3;

  const int worth_;
  std::atomic<Clock::rep> slow_{kSlow.count()};
  std::atomic<Clock::rep> small_pages_{0};  // 0: not known
  std::atomic<int> samples_{0};
  std::atomic<Clock::rep> not_before_{0};
  std::atomic<Clock::rep> pause_{0};  // behind the last slow one; 0 behind a quick one
};

}  // namespace ashlar
