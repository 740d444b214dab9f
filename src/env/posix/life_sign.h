// A word in shared memory that tells other processes whether this one is alive.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>

namespace ashlar {

// The word is a robust futex that a thread of its own holds. The kernel marks it when that thread
// ends, which is before a dying process loses its descriptors and with them its locks.
class LifeSign {
 public:
  using Word = std::atomic<uint32_t>;

  // Throws std::system_error without a thread. Check is_alive() afterwards. The word must outlive
  // this object.
  explicit LifeSign(Word* word);
  ~LifeSign();

  static bool is_alive(const Word& word) {
    constexpr uint32_t kThreadIdMask = 0x3fffffff;
    return (word.load() & kThreadIdMask) != 0;
  }

 private:
  void hold();

  Word& word_;
  std::mutex mutex_;  // for the next two
  bool has_begun_ = false;
  bool has_ended_ = false;
  std::condition_variable changed_;
  std::thread thread_;
};

}  // namespace ashlar
