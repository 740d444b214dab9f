#include "memtable/visible_iterator.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/coding.h"
#include "base/entry_batch.h"
#include "base/immediate.h"
#include "base/limits.h"
#include "base/prefetch.h"

namespace ashlar {

namespace {

// The records of so many keys are asked for ahead in each run but the oldest, which is by far the
// longest.
constexpr uint64_t kKeysAheadInShortRuns = 1;
// And in any run, for whoever goes key by key.
constexpr std::ptrdiff_t kKeysAheadOfNext = 3;

// Those that a search begins with; the range is short unless many keys have the same head.
void prefetch_items(const ItemRange& range) {
  constexpr std::size_t kItemsInLine = 64 / sizeof(SortedRuns::Item);
  constexpr std::size_t kMostLines = 5;
  const auto items = static_cast<std::size_t>(range.to - range.from);
  const std::size_t lines = std::min(items / kItemsInLine + 1, kMostLines);
  for (std::size_t line = 0; line < lines; ++line) {
    prefetch_line(range.from + line * kItemsInLine);
  }
}

}  // namespace

void VisibleIterator::prefetch_records() const {
  uint64_t keys = std::min<uint64_t>(expected_, EntryBatch::kCapacity);
  for (const Rest& rest : rests_) {
    const SortedRuns::Item* at = rest.at;
    for (; keys > 0 && at < rest.end; --keys) memtable_->prefetch_record((at++)->record);
    keys = kKeysAheadInShortRuns;
  }
}

VisibleIterator::VisibleIterator(std::shared_ptr<const Memtable> memtable, SequenceNumber visible)
    : memtable_(std::move(memtable)), visible_(visible) {
  memtable_->sort(&runs_);
  rests_.reserve(runs_->runs.size());
}

void VisibleIterator::renew(SequenceNumber visible) {
  visible_ = visible;
  status_ = {};
  memtable_->sort(&runs_);
}

void VisibleIterator::seek_first() {
  rests_.clear();
  for (const auto& run : runs_->runs) {
    rests_.push_back({run->items().data(), run->items().data() + run->items().size()});
  }
  choose_front();
  find_visible();
}

void VisibleIterator::seek(std::string_view key, SequenceNumber sequence) {
  for (int step = 0; !seek_step(step, key, sequence); ++step) {
  }
}

// As many steps as a table takes, so that it does not wait for its records before tables have asked
// for theirs.
bool VisibleIterator::seek_step(int step, std::string_view key, SequenceNumber sequence) {
  ASHLAR_CHECK(sequence == kMaximumSequence);
  if (step == 0) seek_samples(key);
  if (step == 1) seek_items();
  if (step == 3) seek_records();
  if (step < 4) return false;
  arrive();
  return true;
}

void VisibleIterator::seek_samples(std::string_view key) {
  if (++searches_ == kSearchesToTell) memtable_->note_searches(std::exchange(searches_, 0));
  std::construct_at(&sought_, *memtable_, *runs_, key);
  rests_.resize(runs_->runs.size());
  for (std::size_t i = 0; i < rests_.size(); ++i) {
    const auto samples = samples_near(*runs_->runs[i], sought_);
    prefetch_lines(reinterpret_cast<uintptr_t>(samples.data()), samples.size_bytes());
    rests_[i].samples = samples;
  }
}

void VisibleIterator::seek_items() {
  for (std::size_t i = 0; i < rests_.size(); ++i) {
    const SortedRuns::Run& run = *runs_->runs[i];
    Rest& rest = rests_[i];
    const ItemRange range = sampled_range(run, rest.samples, sought_);
    prefetch_items(range);
    rest.at = range.from;
    rest.bound = range.to;
    rest.end = run.items().data() + run.items().size();
  }
}

void VisibleIterator::seek_records() {
  for (Rest& rest : rests_) rest.at = without_lower_heads({rest.at, rest.bound}, sought_).from;
  prefetch_records();
}

void VisibleIterator::arrive() {
  for (Rest& rest : rests_) rest.at = find_in_range(*memtable_, {rest.at, rest.bound}, sought_);
  choose_front();
  find_visible();
}

void VisibleIterator::next() {
  if (front_->end - front_->at > kKeysAheadOfNext) {
    memtable_->prefetch_record(front_->at[kKeysAheadOfNext].record);
  }
  pass_key();
  find_visible();
}

void VisibleIterator::choose_front() {
  front_ = nullptr;
  for (Rest& rest : rests_) {
    if (rest.at == rest.end) continue;
    if (front_ == nullptr || rest.at->head < front_->at->head) {
      front_ = &rest;
    } else if (rest.at->head == front_->at->head) {
      const int order = compare_keys(*memtable_, *rest.at, *front_->at);
      if (order == 0) ++front_->at;
      if (order <= 0) front_ = &rest;
    }
  }
}

uint64_t VisibleIterator::head_behind_front() const {
  uint64_t head = UINT64_MAX;
  for (const Rest& rest : rests_) {
    if (&rest != front_ && rest.at != rest.end) head = std::min(head, rest.at->head);
  }
  return head;
}

void VisibleIterator::pass_key() {
  ++front_->at;
  choose_front();
}

void VisibleIterator::find_visible() {
  for (uint64_t passed = 0;
       front_ != nullptr && !memtable_->visible_entry_at(front_->at->record, visible_, &entry_);
       ++passed) {
    pass_key();
    status_ = immediate::check_step(passed);
    if (!status_.ok()) front_ = nullptr;
  }
}

bool VisibleIterator::find_live(SequenceNumber visible, std::size_t most, std::string* nearest,
                                uint64_t* passed) {
  ASHLAR_CHECK(visible == visible_);
  return memtable_->may_show_keys(visible) && find_set(most, nearest, passed);
}

std::size_t VisibleIterator::take_batch(EntryBatch* batch, std::size_t most) {
  // Records lie in the order of their commits, so each is a cache miss: all are fetched at once.
  most = std::min(most, EntryBatch::kCapacity);
  std::array<RecordNumber, EntryBatch::kCapacity> records;
  std::size_t count = 0;
  uint64_t others = head_behind_front();
  while (true) {
    Rest* const last = front_;
    const SortedRuns::Item* const at = front_->at;
    records[count++] = at->record;
    if (count == most) break;
    const SortedRuns::Item* const behind = at + 1;
    if (behind != last->end && behind->head < others) {
      last->at = behind;
    } else {
      pass_key();
      if (front_ == nullptr) {
        front_ = last;
        front_->at = at;
        break;
      }
      others = head_behind_front();
    }
    memtable_->prefetch_record(front_->at->record);
  }
  batch->begin();
  batch->distinct = true;
  std::size_t taken = 0;
  for (std::size_t i = 0; i < count; ++i) {
    EntryView* const entry = std::construct_at(&batch->entries[taken]);
    if (!memtable_->visible_entry_at(records[i], visible_, entry)) continue;
    batch->note(*entry);
    ++taken;
  }
  if (taken > 0) entry_ = batch->entries[taken - 1];
  const bool goes_on = expected_ > count;
  expected_ = goes_on ? expected_ - count : kKeysAhead;
  if (goes_on) prefetch_records();
  return taken;
}

}  // namespace ashlar
