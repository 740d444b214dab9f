#include "memtable/ascending_iterator.h"

#include <algorithm>
#include <memory>

#include "base/entry_batch.h"
#include "base/limits.h"

namespace ashlar {

void AscendingIterator::arrive(RecordNumber record) {
  record_ = record != 0 && memtable_->sequence_at(record) <= visible_ ? record : 0;
  if (record_ != 0) memtable_->read_entry_at(record_, &entry_);
}

void AscendingIterator::seek(std::string_view key, SequenceNumber sequence) {
  seek_step(0, key, sequence);
  seek_step(1, key, sequence);
}

bool AscendingIterator::seek_step(int step, std::string_view key, SequenceNumber sequence) {
  ASHLAR_CHECK(sequence == kMaximumSequence);
  if (step == 0) {
    record_ = memtable_->record_near(key, end_);
    if (record_ != 0) memtable_->prefetch_record(record_);
    return false;
  }
  while (record_ != 0 && memtable_->key_at(record_) < key) {
    record_ = memtable_->record_behind(record_, end_);
  }
  arrive(record_);
  return true;
}

std::size_t AscendingIterator::take_batch(EntryBatch* batch, std::size_t most) {
  most = std::min(most, EntryBatch::kCapacity);
  batch->begin();
  batch->distinct = true;
  std::size_t taken = 0;
  for (RecordNumber record = record_; record != 0;
       record = memtable_->record_behind(record, end_)) {
    if (memtable_->sequence_at(record) > visible_) break;
    EntryView* const entry = std::construct_at(&batch->entries[taken]);
    memtable_->read_entry_at(record, entry);
    batch->note(*entry);
    record_ = record;
    if (++taken == most) break;
  }
  entry_ = batch->entries[taken - 1];
  return taken;
}

void AscendingIterator::renew(SequenceNumber visible) {
  visible_ = visible;
  end_ = memtable_->complete_end();
}

}  // namespace ashlar
