// Threads that read parts of files for requests that do not wait themselves.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <shared_mutex>
#include <vector>

#include "env/env.h"
#include "env/worker_pool.h"

namespace ashlar {

// Refers to an immutable file without keeping it open.
//
// Threads: any.
class ReadSource {
 public:
  explicit ReadSource(const File* file) : file_(file) {}
  // Call it before the file is destroyed. Waits for the running reads; later ones fail.
  void close();
  Status read(uint64_t offset, char* to, std::size_t bytes) const;

 private:
  mutable std::shared_mutex mutex_;
  const File* file_;
};

struct FilePiece {
  std::shared_ptr<ReadSource> source;
  uint64_t offset = 0;
  std::size_t size = 0;
  std::unique_ptr<char[]> bytes;
  bool is_read = false;
  Status status{};
};

// Its threads start on demand and only make the system call, so their number follows the device's
// latency and not the cores. Requests take turns: a large one does not hold up a small one.
//
// Threads: any.
class ReadPool {
 public:
  static constexpr std::size_t kMaximumReadsInFlight = 128;

  // Of the reads that went to the disk for requests, here or under a ReadBuffer::Scope.
  struct Counters {
    std::atomic<uint64_t> reads{0};
    std::atomic<uint64_t> nanoseconds{0};
    std::atomic<uint64_t> writer_reads{0};  // those for which a writer waited
    std::atomic<uint64_t> pending_reads{0};
    std::atomic<uint64_t> buffered_bytes{0};  // in all ReadBuffers
  };

  explicit ReadPool(TimerThread* timers);

  // Reads the pieces, of which there is at least one, and then calls `done` on one of its threads.
  void fetch(std::vector<FilePiece*> pieces, std::function<void()> done);
  // Waits until the `done` of every earlier fetch has returned.
  void drain();

  Counters counters;

 private:
  struct Job {
    std::vector<FilePiece*> pieces;
    std::function<void()> done;
    uint64_t number = 0;
    std::size_t begun = 0;
    std::size_t ended = 0;
  };

  void read_next();
  void read(FilePiece* piece);

  Mutex mutex_;
  std::condition_variable job_ended_;
  uint64_t job_count_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::list<Job> waiting_ ASHLAR_GUARDED_BY(mutex_);  // have pieces that are not begun
  std::list<Job> running_ ASHLAR_GUARDED_BY(mutex_);
  WorkerPool threads_;
};

}  // namespace ashlar
