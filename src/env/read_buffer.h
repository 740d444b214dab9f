// The parts of SSTables and value files that a request has missed, kept for its next attempt.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "env/read_pool.h"

namespace ashlar {

// A read that a NoWaitScope refuses is recorded in the thread's buffer. fetch() reads all such
// misses at once, and the next attempt finds them here, whatever the caches admit.
//
// [READ-1] The files are immutable, so a piece is never stale. A buffer changes when a read
//          happens, and not what it returns.
//
// Ownership: the pool must outlive it.
// Threads:   one at a time, and none while it fetches.
class ReadBuffer {
 public:
  static constexpr std::size_t kMaximumBytes = std::size_t{4} << 20;
  // Of all buffers of a pool. Half of it is reserved for buffers with a few pages.
  static constexpr std::size_t kMaximumTotalBytes = std::size_t{16} << 20;

  // What happens with a read that the thread waits for.
  enum class Waits : unsigned char { kCounted, kCountedForWriter, kKept };

  // Makes it the calling thread's buffer.
  class Scope {
   public:
    Scope(ReadPool* pool, ReadBuffer* buffer, Waits waits = Waits::kCounted)
        : outer_(std::exchange(current_, buffer)) {
      buffer->pool_ = pool;
      buffer->waits_ = waits;
    }
    // For a buffer that has had a scope before, or for null.
    Scope(ReadBuffer* buffer, Waits waits) : outer_(std::exchange(current_, buffer)) {
      if (buffer != nullptr) buffer->waits_ = waits;
    }
    ~Scope() { current_ = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    ReadBuffer* const outer_;
  };

  ReadBuffer() = default;
  ~ReadBuffer() { clear(); }
  ReadBuffer(const ReadBuffer&) = delete;
  ReadBuffer& operator=(const ReadBuffer&) = delete;

  // Null if the thread has none.
  static ReadBuffer* current() { return current_; }
  // How many reads of the calling thread were refused or have waited, while it had a buffer.
  static uint64_t thread_misses() { return thread_misses_; }
  // A read from another node counts too; see RemoteReads.
  static void note_remote_miss() { ++thread_misses_; }
  // Whether the thread's buffer has had such a read since it was cleared.
  static bool is_cold() { return current_ != nullptr && current_->has_missed_; }

  // Those that are recorded and not fetched yet.
  std::size_t miss_count() const { return misses_.size(); }
  // Whether further misses should wait for the next fetch.
  bool is_full() const;
  // There must be misses. Calls `done` on another thread.
  void fetch(std::function<void()> done);
  void fetch_and_wait();
  bool has_room_for_fetch() const { return !is_full() && has_room(kMaximumBytes / 4); }
  // Drops all pieces unless it has that room.
  void make_room() {
    if (!has_room_for_fetch()) drop_pieces();
  }
  void clear() {
    if (bytes_ > 0) drop_pieces();
    has_missed_ = false;
  }

  // --- For the files ---
  using Source = std::shared_ptr<ReadSource>;
  // The outcome of a read, or nullopt if the file has to be asked.
  std::optional<Status> find(const Source& source, uint64_t offset, char* to, std::size_t size);
  void note_refusal(const Source& source, uint64_t offset, std::size_t size);
  void note_read(const Source& source, uint64_t offset, std::string_view bytes,
                 std::chrono::nanoseconds duration);

 private:
  using Place = std::tuple<const ReadSource*, uint64_t, std::size_t>;  // with offset and size

  void count_miss();
  bool has_room(std::size_t size) const;
  // Null if there is no room, or it is there already.
  FilePiece* add(const Source& source, uint64_t offset, std::size_t size);
  void drop_pieces();

  static inline constinit thread_local ReadBuffer* current_ = nullptr;
  static inline constinit thread_local uint64_t thread_misses_ = 0;

  ReadPool* pool_ = nullptr;
  Waits waits_ = Waits::kCounted;
  bool has_missed_ = false;
  std::size_t bytes_ = 0;
  std::map<Place, FilePiece> pieces_;
  std::vector<FilePiece*> misses_;
};

}  // namespace ashlar
