// Sends the disk reads of independent lookups to the disk together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/no_wait.h"
#include "env/read_buffer.h"

namespace ashlar {

// Makes the reads of the item with that number, and has no other effect.
using ReadProbe = std::function<void(std::size_t item)>;

// Probes items from `first` on under a NoWaitScope, so that their misses collect in the thread's
// ReadBuffer, and fetches those if the thread may wait. Returns the first item that it has left
// out. Does nothing on a thread without a buffer.
std::size_t prefetch_items(std::size_t first, std::size_t end, const ReadProbe& probe);

// While it lives, the thread's data is on other nodes. A probe then only announces its keys, which
// the next miss fetches along with its own.
class RemoteReads {
 public:
  RemoteReads() { is_active_ = true; }
  ~RemoteReads() { is_active_ = false; }
  RemoteReads(const RemoteReads&) = delete;
  RemoteReads& operator=(const RemoteReads&) = delete;

  static bool is_active() { return is_active_; }

 private:
  static inline constinit thread_local bool is_active_ = false;
};

// For a loop over `count` items: once one of them has missed, the following ones are prefetched.
// Until then it costs one comparison for each item.
//
// Threads: the one that made it.
template <typename Probe>
class ReadAhead {
 public:
  ReadAhead(std::size_t count, Probe probe) : count_(count), probe_(std::move(probe)) {}
  // A refused read ends the loop.
  ~ReadAhead() {
    if (has_missed() && NoWaitScope::is_active()) [[unlikely]]
      prefetch();
  }
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;

  // Call it before each item.
  void next() {
    if (has_missed()) [[unlikely]]
      prefetch();
    ++next_;
  }

 private:
  bool has_missed() const { return misses_ != ReadBuffer::thread_misses(); }
  [[gnu::cold]] void prefetch() {
    if (next_ >= prefetched_) prefetched_ = prefetch_items(next_, count_, std::ref(probe_));
    misses_ = ReadBuffer::thread_misses();
  }

  const std::size_t count_;
  Probe probe_;
  std::size_t next_ = 0;
  std::size_t prefetched_ = 0;
  uint64_t misses_ = ReadBuffer::thread_misses();
};

}  // namespace ashlar
