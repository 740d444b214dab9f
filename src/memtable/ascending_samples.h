// Where in a memtable to look for a key, while its keys ascend.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "memtable/hash_index.h"

namespace ashlar {

class Memtable;

// One record of each KiB or so, and of its key where it differs from the first one and seven bytes
// from there on. Of a full memtable these are megabytes; so the first head of each group of them is
// kept apart, where it stays in the processor's caches, and a group is fetched as a whole.
//
// Threads: one writer calls add(); any number may search meanwhile.
class AscendingSamples {
 public:
  struct Sample {
    uint64_t head;  // monotone in the order of keys
    RecordNumber record;
  };
  struct Memory {
    std::unique_ptr<Sample[]> samples;
    std::unique_ptr<uint64_t[]> group_heads;
  };
  // Of the arena, from one sample to the next, at least.
  static constexpr std::size_t kBytesBetween = 1024;

  // What a memtable whose arena has this size needs; nothing if the system has no memory.
  static std::optional<Memory> allocate(std::size_t arena_bytes) noexcept;
  explicit AscendingSamples(Memory memory)
      : samples_(std::move(memory.samples)), group_heads_(std::move(memory.group_heads)) {}

  // To be called for every record, whose `key` comes behind all before; `first` is the first one's.
  void add(std::string_view first, std::string_view key, RecordNumber record) {
    if (record >= next_) take(first, key, record);
  }

  // The last sampled record whose key is not behind `key`; the first of all if there is none, and 0
  // without any. May be a record that was added while this was called.
  RecordNumber find(const Memtable& memtable, std::string_view key) const;

 private:
  // Of a key that is not below the first one.
  static uint64_t head_of(std::string_view first, std::string_view key);
  void take(std::string_view first, std::string_view key, RecordNumber record);
  // Among the first `count`: the first whose head is not below this one, or their end.
  const Sample* lower_bound(uint64_t head, std::size_t count) const;

  const std::unique_ptr<Sample[]> samples_;        // the first count_ of them
  const std::unique_ptr<uint64_t[]> group_heads_;  // of the groups that these have begun
  std::atomic<std::size_t> count_{0};
  RecordNumber next_ = 0;  // writer only: the next sample is of a record from here on
};

}  // namespace ashlar
