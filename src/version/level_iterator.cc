#include "version/level_iterator.h"

#include <utility>

namespace ashlar {

void LevelIterator::open(std::size_t index) {
  index_ = index;
  if (opened_ == index) return;
  if (inner_ != nullptr && has_shown_) left_ = std::move(inner_);
  has_shown_ = false;
  inner_ = tables_[index]->reader->new_iterator_in_view();
  opened_ = index;
}

const Status& LevelIterator::status() const {
  return inner_ ? inner_->status() : ok_;
}

void LevelIterator::seek_first() {
  if (tables_.empty()) return;
  open(0);
  inner_->seek_first();
  skip_forward();
}

void LevelIterator::seek_last() {
  if (tables_.empty()) return;
  open(tables_.size() - 1);
  inner_->seek_last();
  skip_backward();
}

bool LevelIterator::open_for(std::string_view key) {
  if (tables_.empty()) return false;
  std::size_t index = level_.table_of(key);
  // One that is not in memory would be read to find that out.
  if (!tables_[index]->reader->resident() && tables_[index]->summary.largest_key < key) ++index;
  if (index == tables_.size()) {
    inner_.reset();
    opened_ = SIZE_MAX;
    return false;
  }
  open(index);
  inner_->expect(expected_);
  return true;
}

void LevelIterator::seek(std::string_view key, SequenceNumber sequence) {
  if (!open_for(key)) return;
  inner_->seek(key, sequence);
  skip_forward();
}

bool LevelIterator::seek_step(int step, std::string_view key, SequenceNumber sequence) {
  const bool in_between = step > 0 && step < TableCursor::kLastSeekStep;
  if (in_between) return inner_->seek_step(step, key, sequence);
  if (step == 0 && !open_for(key)) return true;
  if (!inner_->seek_step(step, key, sequence)) return false;
  skip_forward();
  return true;
}

bool LevelIterator::find_live(SequenceNumber visible, std::size_t most, std::string* nearest,
                              uint64_t* passed) {
  if (inner_ == nullptr) return false;
  while (!inner_->find_live(visible, most, nearest, passed)) {
    if (!inner_->status().ok() || index_ + 1 == tables_.size()) return false;
    if (!nearest->empty() && tables_[index_ + 1]->summary.smallest_key >= *nearest) return true;
    open(index_ + 1);
    inner_->seek_first();
  }
  return true;
}

void LevelIterator::previous() {
  inner_->previous();
  skip_backward();
}

void LevelIterator::skip_forward() {
  while (!inner_->valid() && inner_->status().ok() && index_ + 1 < tables_.size()) {
    open(index_ + 1);
    inner_->seek_first();
  }
  has_shown_ = has_shown_ || inner_->valid();
}

void LevelIterator::skip_backward() {
  while (!inner_->valid() && inner_->status().ok() && index_ > 0) {
    open(index_ - 1);
    inner_->seek_last();
  }
  has_shown_ = has_shown_ || inner_->valid();
}

}  // namespace ashlar
