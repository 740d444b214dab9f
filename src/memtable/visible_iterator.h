// Walks a memtable's sorted runs as one, as a reader at some sequence sees them.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "base/check.h"
#include "base/entry.h"
#include "base/recycled.h"
#include "memtable/memtable.h"

namespace ashlar {

// Of each key the newest version that is not above the reader's sequence. Versions that nobody will
// look at cost no access to memory: a key that is overwritten all the time has thousands of them.
//
// Forward only. Sees the records that were complete when it was made, or last renewed.
class VisibleIterator final : public EntryIterator, public Recycled<VisibleIterator> {
 public:
  VisibleIterator(std::shared_ptr<const Memtable> memtable, SequenceNumber visible);

  bool valid() const override { return front_ != nullptr; }
  const EntryView& entry() const override { return entry_; }
  void expect(uint64_t entries) override { expected_ = entries; }
  void seek_first() override;
  void seek_last() override { ASHLAR_CHECK(false); }
  // `sequence` must be kMaximumSequence.
  void seek(std::string_view key, SequenceNumber sequence) override;
  bool seek_step(int step, std::string_view key, SequenceNumber sequence) override;
  void next() override;
  void previous() override { ASHLAR_CHECK(false); }
  std::size_t take_batch(EntryBatch* batch, std::size_t most) override;
  bool find_live(SequenceNumber visible, std::size_t most, std::string* nearest,
                 uint64_t* passed) override;
  void renew(SequenceNumber visible) override;
  const Status& status() const override { return status_; }

 private:
  // So many are told of at once, as all threads tell the same memtable.
  static constexpr unsigned kSearchesToTell = 64;
  // How many are expected where nobody has said it.
  static constexpr uint64_t kKeysAhead = 4;

  // What of a run has not been passed yet.
  struct Rest {
    const SortedRuns::Item* at;
    const SortedRuns::Item* end;
    // Within seek_step(): where the search goes on, and what it ends at, at the latest.
    std::span<const uint64_t> samples{};
    const SortedRuns::Item* bound = nullptr;
  };
  // The steps of a seek; each asks for the memory that the next one looks at.
  void seek_samples(std::string_view key);
  void seek_items();
  void seek_records();
  void arrive();
  // Of the first keys in each rest.
  void prefetch_records() const;
  // To the rest with the smallest key, the newest of those that have it; passes it in the others.
  void choose_front();
  // The lowest head in front of the other rests: none of them has what has a lower one.
  uint64_t head_behind_front() const;
  void pass_key();
  // From the front on to the first key with a visible version.
  void find_visible();

  const std::shared_ptr<const Memtable> memtable_;
  std::shared_ptr<const SortedRuns> runs_;
  SequenceNumber visible_;
  SoughtKey sought_;         // within seek_step()
  unsigned searches_ = 0;    // that the memtable was not told of
  std::vector<Rest> rests_;  // older ones first
  Rest* front_ = nullptr;
  uint64_t expected_ = kKeysAhead;  // entries that will be looked at, about
  EntryView entry_;
  Status status_;
};

}  // namespace ashlar
