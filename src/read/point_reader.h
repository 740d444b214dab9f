// Point reads: one key, or many at once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "ashlar/value.h"
#include "env/env.h"
#include "env/thread_pool.h"
#include "read/expiry_clock.h"
#include "read/many_values.h"
#include "read/view_publisher.h"

namespace ashlar {

// An entry as a reader sees it: live, its value brought from wherever it lies.
struct FoundEntry {
  // Set by the caller: without it a large value, which may be on the disk, is not looked for.
  bool wants_value = true;
  // Set by the caller: the head of a collection is found like any entry, and always with its value.
  // Without it, asking for a head's value is kWrongType.
  bool wants_head = false;
  bool is_large = false;   // whether the value is in a value file
  std::string_view value;  // into `owner`, `buffer`, or memory that the caller's EpochGuard holds
  uint64_t expires_at_ms = 0;  // of a head: with its mark (base/head_mark.h)
  SequenceNumber sequence = 0;
  TableLookup lookup;
  std::string buffer;
};

// The kWrongType for a caller that asked for the value of a stored key that holds a head.
[[gnu::cold]] Status refuse_head(std::string_view key);

// Looks a key up in the memtables and then in the SSTables of one view. Takes no lock.
//
// Threads: any.
class PointReader {
 public:
  PointReader(Env& env, const ViewPublisher& views, ExpiryClock& clock,
              WorkerPool* shared_readers = nullptr)
      : env_(env), views_(views), clock_(clock), readers_(env.reads_at_once(), shared_readers) {}

  // Under an EpochGuard of the caller's; found->value is valid under it and while *found lives.
  // `now_ms`: the time by which entries are expired; 0: now.
  Status find_in(const ReadView& view, std::string_view key, SequenceNumber visible,
                 FoundEntry* found, uint64_t now_ms) const;
  // The values of several keys, all at one moment; they wait for memory together, or for the disk.
  // `visit` gets them in any order, one at a time, and must not call the engine. Takes its own
  // EpochGuards, as there may be much to read. Ends with the first error.
  Status find_many(std::span<const std::string_view> keys, const Snapshot* snapshot,
                   const VisitValue& visit, uint64_t now_ms) const;
  // A value that stays in the engine's memory also holds `*owner`, unless that is null.
  Result<PinnedValue> find_pinned(std::string_view key, const Snapshot* snapshot,
                                  const std::shared_ptr<void>* owner) const;
  // Prefetches into the CPU caches what point reads of these keys will touch in memtables and
  // resident SSTables. Reads no file.
  void prefetch(std::span<const std::string_view> keys) const;

 private:
  // What find_in() gives for the newest version of a key, dead or alive.
  Status bring(const ReadView& view, std::string_view key, SequenceNumber visible,
               const EntryView& entry, FoundEntry* found, uint64_t now_ms) const;
  template <typename Visit>
  Status find_in_memory(const ReadPoint& point, std::span<const std::string_view> keys,
                        uint64_t now_ms, const Visit& visit, std::vector<std::size_t>* left) const;
  Status find_on_disk(const ReadPoint& point, std::span<const std::string_view> keys,
                      uint64_t now_ms, const VisitValue& visit) const;

  Env& env_;
  const ViewPublisher& views_;
  ExpiryClock& clock_;
  mutable ThreadPool readers_;  // for find_many()
};

}  // namespace ashlar
