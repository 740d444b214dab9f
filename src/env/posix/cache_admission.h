// Which of the pieces that the system's cache of files lacks are worth a place in it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace ashlar {

// While memory is unused, all are. Once it is full, each page that comes displaces one that was as
// likely to be asked for; so a piece comes in only if it, or one near it, was missed not long ago.
// That is true of what is asked for often, and of what is read in order. A page or less, as a get
// reads it, has other caches for the former: it takes two such misses, or the thread's last one.
//
// Threads: any; of marks that are set at the same moment one may get lost.
class CacheAdmission {
 public:
  // True at first.
  bool admits_all() const { return mark_count_.load(std::memory_order_relaxed) == 0; }
  // Tells what process_memory() and unused_memory() are now (env/posix/system_memory.h).
  void note_memory(uint64_t process_bytes, uint64_t unused_bytes);
  // For a piece that the cache lacks, which is remembered. `file`: any number that tells it apart.
  bool admits(uint64_t file, uint64_t offset, std::size_t bytes);
  // For bytes that nobody has asked for: whether memory is known to be unused for them, besides all
  // for which it was since note_memory().
  bool take_room(std::size_t bytes);

 private:
  static constexpr std::size_t kMostMarks = std::size_t{1} << 18;

  std::atomic<std::size_t> mark_count_{0};  // of marks_, so many are used
  std::atomic<int64_t> room_{0};            // bytes; less than 0: so many were refused
  // Of the neighbourhoods that were missed: some bits of their hashes and how often, at places that
  // others name. Used through std::atomic_ref: libc++ cannot make so many atomics constinit.
  std::array<uint16_t, kMostMarks> marks_{};
};

}  // namespace ashlar
