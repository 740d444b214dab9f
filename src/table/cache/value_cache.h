// Records of files that are not resident, kept because they were asked for again and again: values
// of value files, and entries of tables.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

#include "base/memory_budget.h"

namespace ashlar {

// Keeps single records and not the pages around them: a page of a hot one holds mostly cold ones.
//
// Each shard is a log of chunks. Records are appended; when the chunks that it may have are full,
// the oldest is emptied: records that were found since they came are appended anew, the others go
// (FIFO with second chance). A record gets in when its key was missed before within a while, so
// that a scan over everything displaces nothing (the filter of TinyLFU, without counters: Einziger,
// Friedman, Manes, "TinyLFU", 2017), or when another version of it is here: what is read often is
// often what is written often, and then lies in a new file behind each flush.
//
// What was read past the system's cache would come from the device a second time. It is on
// probation in another log, from which it moves to the first if it is found. That has a sixteenth
// of the chunks, and all that the first does not need (Johnson and Shasha, "2Q", VLDB 1994).
//
// Threads: any; calls block each other for the copy of a record, or of a chunk's at the worst.
class ValueCache {
 public:
  // `budget` may be null. Nothing is kept before set_capacity().
  explicit ValueCache(MemoryBudget* budget);
  ~ValueCache();
  ValueCache(const ValueCache&) = delete;
  ValueCache& operator=(const ValueCache&) = delete;

  // With less it keeps nothing.
  static std::size_t least_capacity();
  // Memory for at most so many bytes, bookkeeping included, taken as records come, from
  // MemoryUse::kValueCache. Shrinking forgets the oldest records.
  void set_capacity(std::size_t bytes);
  // Whether there is any point in asking.
  bool has_capacity() const { return has_capacity_.load(std::memory_order_relaxed); }

  // File numbers never come again, and a file's records never change.
  struct Name {
    uint64_t subject;  // a hash that all versions of a record have in common
    uint64_t file_number;
    uint64_t offset;  // where it lies, or any other number that tells it apart

    bool operator==(const Name&) const = default;
  };
  enum class Occasion : unsigned char {
    kMissed,    // by a find(), and the file had it
    kBypassed,  // the same, and the system's cache has no copy
    kWritten,   // which is no sign that anybody will ask for it
  };

  // Replaces *record by what was offered under this name. False if it is not here.
  bool find(const Name& name, std::string* record);
  // Whether it is here; counts as no use of it.
  bool has(const Name& name) const;
  // The record is that of all pieces behind one another, and has been verified. Of a subject's
  // records two are kept at most. Returns whether it was here before, or is kept now other than on
  // probation.
  bool offer(const Name& name, Occasion occasion, std::initializer_list<std::string_view> pieces);

  struct Statistics {
    uint64_t hits = 0;
    uint64_t misses = 0;
    uint64_t records = 0;
    std::size_t bytes = 0;  // of memory held, bookkeeping included
  };
  Statistics statistics() const;

 private:
  class Shard;
  static constexpr std::size_t kShards = 8;

  Shard& shard_of(uint64_t hash) const;

  std::array<std::unique_ptr<Shard>, kShards> shards_;
  std::atomic<bool> has_capacity_{false};
};

}  // namespace ashlar
