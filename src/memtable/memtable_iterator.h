// Walks a memtable's sorted runs as one, both ways.
#pragma once

#include <memory>
#include <vector>

#include "base/entry.h"
#include "memtable/memtable.h"

namespace ashlar {

// Of each key the newest version and the older ones, down to the one that a reader at
// `oldest_reader` sees: nobody who reads there or later sees what is older still.
//
// Sees the records that were complete when it was made, or last renewed.
class MemtableIterator final : public EntryIterator {
 public:
  MemtableIterator(std::shared_ptr<const Memtable> memtable, std::shared_ptr<const SortedRuns> runs,
                   SequenceNumber oldest_reader);

  bool valid() const override { return !versions_.empty(); }
  const EntryView& entry() const override { return entry_; }
  void seek_first() override;
  void seek_last() override;
  void seek(std::string_view key, SequenceNumber sequence) override;
  void next() override;
  void previous() override;
  void renew(SequenceNumber visible) override;
  const Status& status() const override { return status_; }

 private:
  // Going forward, `at` is behind the current key; going backward, what lies before `at` is before
  // it.
  struct Position {
    const SortedRuns::Item* begin;
    const SortedRuns::Item* end;
    const SortedRuns::Item* at;
  };
  void reset_positions();
  // To the newest version of the next key, and of the one before.
  void next_key();
  void previous_key();
  // Whether the item is of the current key.
  bool is_current(const SortedRuns::Item& item) const {
    return item.record == key_.record || compare_keys(*memtable_, item, key_) == 0;
  }
  // Of the current key, the version to hand out behind the current one; 0 if there is none.
  RecordNumber older_version() const;
  void read_entry() { memtable_->read_entry_at(versions_.back(), &entry_); }

  const std::shared_ptr<const Memtable> memtable_;
  std::shared_ptr<const SortedRuns> runs_;
  SequenceNumber oldest_reader_;
  std::vector<Position> positions_;  // older runs first
  bool forward_ = true;
  SortedRuns::Item key_{};              // the current one
  std::vector<RecordNumber> versions_;  // of it, from the newest to the current one; empty: no key
  EntryView entry_;
  Status status_;
};

}  // namespace ashlar
