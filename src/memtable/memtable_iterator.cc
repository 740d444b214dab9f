#include "memtable/memtable_iterator.h"

#include <span>
#include <utility>

namespace ashlar {
namespace {

constexpr std::ptrdiff_t kPrefetchDistance = 8;
constexpr std::ptrdiff_t kRestPrefetchDistance = 2;
constexpr std::ptrdiff_t kLoadedAtOnce = 16;

// Waits for all of them together: see base/prefetch.h for why asking is not enough.
void load_fronts(const Memtable& memtable, std::span<const SortedRuns::Item> items) {
  for (const SortedRuns::Item& item : items) {
    [[maybe_unused]] const volatile SequenceNumber loaded = memtable.sequence_at(item.record);
  }
}

}  // namespace

MemtableIterator::MemtableIterator(std::shared_ptr<const Memtable> memtable,
                                   std::shared_ptr<const SortedRuns> runs,
                                   SequenceNumber oldest_reader)
    : memtable_(std::move(memtable)), runs_(std::move(runs)), oldest_reader_(oldest_reader) {
  reset_positions();
}

void MemtableIterator::renew(SequenceNumber visible) {
  oldest_reader_ = visible;
  memtable_->sort(&runs_);
  reset_positions();
}

void MemtableIterator::reset_positions() {
  positions_.clear();
  for (const auto& run : runs_->runs) {
    const SortedRuns::Item* const begin = run->items().data();
    positions_.push_back({begin, begin + run->items().size(), begin});
  }
}

void MemtableIterator::seek_first() {
  forward_ = true;
  for (Position& position : positions_) position.at = position.begin;
  next_key();
}

void MemtableIterator::seek_last() {
  forward_ = false;
  for (Position& position : positions_) position.at = position.end;
  versions_.clear();
  previous();
}

void MemtableIterator::seek(std::string_view key, SequenceNumber sequence) {
  forward_ = true;
  const SoughtKey sought(*memtable_, *runs_, key);
  for (std::size_t i = 0; i < positions_.size(); ++i) {
    positions_[i].at = find_in_run(*memtable_, *runs_->runs[i], sought);
  }
  next_key();
  while (valid() && entry_.sequence > sequence && entry_.key == key) next();
}

void MemtableIterator::next() {
  if (const RecordNumber older = older_version(); older != 0) {
    versions_.push_back(older);
    return read_entry();
  }
  if (!std::exchange(forward_, true)) {
    for (Position& position : positions_) {
      if (position.at != position.end && is_current(*position.at)) {
        ++position.at;
      }
    }
  }
  next_key();
}

void MemtableIterator::previous() {
  if (versions_.size() > 1) {
    versions_.pop_back();
    return read_entry();
  }
  if (std::exchange(forward_, false)) {
    for (Position& position : positions_) {
      if (position.at != position.begin && is_current(position.at[-1])) {
        --position.at;
      }
    }
  }
  previous_key();
  if (!valid()) return;
  for (RecordNumber older = older_version(); older != 0; older = older_version()) {
    versions_.push_back(older);
  }
  read_entry();
}

void MemtableIterator::next_key() {
  versions_.clear();
  const SortedRuns::Item* first = nullptr;
  for (const Position& position : positions_) {
    if (position.at == position.end) continue;
    // Of the runs that have it the newest one has its newest version.
    if (first == nullptr || compare_keys(*memtable_, *position.at, *first) <= 0)
      first = position.at;
  }
  if (first == nullptr) return;
  key_ = *first;
  versions_.push_back(first->record);
  read_entry();
  for (Position& position : positions_) {
    if (position.at == position.end || !is_current(*position.at)) continue;
    ++position.at;
    // Records lie in the order of their commits: each is a cache miss, unless asked for early.
    const std::ptrdiff_t left = position.end - position.at;
    if (left <= kPrefetchDistance) continue;
    if (left % kLoadedAtOnce == kPrefetchDistance) {
      load_fronts(*memtable_, {position.at + kPrefetchDistance, kLoadedAtOnce});
    }
    memtable_->prefetch_record(position.at[kPrefetchDistance].record);
    memtable_->prefetch_rest(position.at[kRestPrefetchDistance].record);
  }
}

void MemtableIterator::previous_key() {
  versions_.clear();
  for (const Position& position : positions_) {
    if (position.at == position.begin) continue;
    if (!valid() || compare_keys(*memtable_, position.at[-1], key_) >= 0) {
      key_ = position.at[-1];
      versions_.assign(1, key_.record);
    }
  }
  if (!valid()) return;
  for (Position& position : positions_) {
    if (position.at != position.begin && is_current(position.at[-1])) {
      --position.at;
      if (position.at - position.begin >= kPrefetchDistance) {
        memtable_->prefetch_record(position.at[-kPrefetchDistance].record);
      }
    }
  }
}

RecordNumber MemtableIterator::older_version() const {
  const RecordNumber current = versions_.back();
  return memtable_->sequence_at(current) <= oldest_reader_ ? 0 : memtable_->older_record(current);
}

}  // namespace ashlar
