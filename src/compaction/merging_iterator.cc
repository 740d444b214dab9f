#include "compaction/merging_iterator.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "compaction/joint_seek.h"

namespace ashlar {
namespace {

void seek_child_before(EntryIterator* child, std::string_view key) {
  child->expect(1);  // forward
  child->seek(key, kMaximumSequence);
  if (child->valid()) {
    child->previous();
  } else if (child->status().ok()) {
    child->seek_last();
  }
}

// What is fetched at first of a child of which nothing is expected, and doubled each time, and
// merged at once where no more is expected: most of it would be for nothing.
constexpr uint64_t kFirstBatch = 4;
// Whoever reads more hardly notices what is fetched at first.
constexpr uint64_t kMostExpected = 1000;

}  // namespace

MergingIterator::MergingIterator(EntryIterators children) : sources_(children.size()) {
  fronts_.reserve(children.size());
  for (std::size_t i = 0; i < children.size(); ++i) sources_[i].child = std::move(children[i]);
  // The oldest has most of the entries.
  if (!sources_.empty()) sources_.back().share = 1;
}

bool MergingIterator::fetch(Source* source) {
  EntryIterator& child = *source->child;
  if (!child.valid()) {
    if (!child.status().ok()) fail(child.status());
    return false;
  }
  source->turn ^= 1;
  const auto number = static_cast<std::size_t>(source - sources_.data());
  source->batch = &batches_[2 * number + source->turn];
  const std::size_t taken = forward_ ? child.take_batch(source->batch, source->most)
                                     : child.take_batch_back(source->batch, source->most);
  // A short range that goes on in another leaf needs the rest of what was asked for, no more.
  const bool rest_is_enough = taken < source->most && expected_ <= EntryBatch::kCapacity;
  source->most =
      rest_is_enough ? source->most - taken : std::min(2 * source->most, EntryBatch::kCapacity);
  if (taken > 0) {
    source->at = source->batch->entries.data();
    source->end = source->at + taken;
  } else {
    source->batch = nullptr;
    source->at = &child.entry();
    source->end = source->at + 1;
  }
  source->taken += static_cast<uint64_t>(source->end - source->at);
  source->has_prefix = forward_ && source->end[-1].key.starts_with(prefix_);
  return true;
}

uint64_t MergingIterator::head_elsewhere(std::string_view key) const {
  if (!forward_) return 0;
  if (key.starts_with(prefix_)) return order_prefix64(key.substr(prefix_.size()));
  return key < prefix_ ? 0 : UINT64_MAX;
}

uint64_t MergingIterator::expected_of(const Source& source) const {
  if (expected_ > kMostExpected) return source.share > 0.5 ? expected_ : kFirstBatch;
  // More than its share, as a second batch costs more than some entries in vain.
  const double share = source.share * static_cast<double>(expected_);
  return std::min(expected_, static_cast<uint64_t>(share) + kFirstBatch);
}

void MergingIterator::learn_shares() {
  const auto passed = [](const Source& source) {
    return source.taken - std::min(source.taken, static_cast<uint64_t>(source.end - source.at));
  };
  uint64_t all = 0;
  for (const Source& source : sources_) all += passed(source);
  if (all == 0) return;
  for (Source& source : sources_) {
    const double now = static_cast<double>(passed(source)) / static_cast<double>(all);
    source.share += (now - source.share) / 8;
    source.taken = 0;
  }
}

void MergingIterator::rebuild() {
  fronts_.clear();
  prefix_.clear();
  batches_.resize(2 * sources_.size());
  for (Source& source : sources_) {
    source.most = std::min<uint64_t>(expected_of(source), EntryBatch::kCapacity);
    if (fetch(&source)) fronts_.push_back({0, &source});
  }
  if (!status_.ok()) return;
  expected_left_ = expected_;
  choose_prefix();
  if (!fronts_.empty()) last_source_ = fronts_[first_].source;
  begin_stretch();
}

void MergingIterator::choose_prefix() {
  if (forward_ && fronts_.size() > 1) {
    const std::string_view one = fronts_.front().source->at->key;
    std::size_t shortest = one.size();
    std::size_t common = one.size();
    for (const Front& front : fronts_) {
      for (const std::string_view key : {front.source->at->key, front.source->end[-1].key}) {
        shortest = std::min(shortest, key.size());
        common = common_prefix_bytes(one, key, common);
      }
    }
    // A head is best taken from eight bytes.
    prefix_.assign(one, 0, std::min(common, shortest - std::min(shortest, sizeof(uint64_t))));
    for (Front& front : fronts_) {
      front.source->has_prefix = true;
      front.head = head_of(*front.source, front.source->at->key);
    }
  }
  if (!fronts_.empty()) choose_front();
}

void MergingIterator::choose_front() {
  uint64_t lowest = fronts_.front().head;
  uint64_t second = UINT64_MAX;
  std::size_t first = 0;
  for (std::size_t i = 1; i < fronts_.size(); ++i) {
    const uint64_t head = fronts_[i].head;
    // By a mask, as gcc makes a branch of a condition here, which no processor can foresee.
    const uint64_t if_lower = 0 - uint64_t{head < lowest};
    const uint64_t exchange = (head ^ lowest) & if_lower;
    first ^= (first ^ i) & if_lower;
    lowest ^= exchange;
    second = std::min(second, head ^ exchange);
  }
  if (second == lowest) {
    for (std::size_t i = first + 1; i < fronts_.size(); ++i) {
      const Front& other = fronts_[i];
      if (other.head == lowest && comes_before(*other.source, *fronts_[first].source)) first = i;
    }
  }
  first_ = first;
  second_head_ = second;
}

void MergingIterator::refill() {
  bool changed = !forward_;  // by each step
  for (std::size_t i = 0; i < fronts_.size();) {
    Source& source = *fronts_[i].source;
    if (source.at == source.end) {
      changed = true;
      forward_ ? source.child->next() : source.child->previous();
      if (!fetch(&source)) {
        fronts_.erase(fronts_.begin() + static_cast<std::ptrdiff_t>(i));
        continue;
      }
      fronts_[i].head = head_of(source, source.at->key);
    }
    ++i;
  }
  if (changed && !fronts_.empty()) choose_front();
}

const EntryView* MergingIterator::end_before_others(const Source& source) const {
  std::string_view highest;
  for (const Front& front : fronts_) {
    if (front.source != &source) highest = std::max(highest, front.source->at->key);
  }
  return std::partition_point(source.at + 1, source.end,
                              [&](const EntryView& entry) { return entry.key > highest; });
}

void MergingIterator::end_stretch() {
  refill();
  if (status_.ok()) begin_stretch();
}

void MergingIterator::begin_stretch() {
  if (fronts_.empty()) {
    current_ = nullptr;
    return;
  }
  // Behind the keys with the prefix all heads are the same.
  if (fronts_.size() > 1 && fronts_[first_].head == UINT64_MAX &&
      !fronts_[first_].source->at->key.starts_with(prefix_)) {
    choose_prefix();
  }
  stretch_newest_ = 0;
  stretch_lasting_ = true;
  stretch_plain_ = true;
  Source& source = *fronts_[first_].source;
  const bool has_neighbours = fronts_.size() > 1;
  if (forward_ && has_neighbours && head_of(source, source.end[-1].key) >= second_head_) {
    return merge_stretch();
  }
  note_source(source);
  note_flags(source);
  stretch_distinct_ = source.batch != nullptr && source.batch->distinct;
  current_ = source.at;
  source.at = forward_ || !has_neighbours ? source.end : end_before_others(source);
  stretch_end_ = source.at;
  expected_left_ -= std::min(expected_left_, static_cast<uint64_t>(stretch_end_ - current_));
}

void MergingIterator::merge_stretch() {
  // Who goes on further than was expected passes what is not to be shown.
  const std::size_t most =
      expected_left_ == 0 ? kFirstBatch : std::min(expected_left_, kMostMerged);
  std::size_t taken = 0;
  uint64_t last_head = 0;  // of the last one taken
  bool complete = true;    // every front has entries
  do {
    Front& front = fronts_[first_];
    const Source& source = *front.source;
    note_source(source);
    note_flags(source);
    do {
      const bool is_hidden = taken > 0 && front.head == last_head &&
                             merged_[taken - 1].sequence <= reader_ &&
                             compare_behind_head(*merged_from_[taken - 1], merged_[taken - 1].key,
                                                 source, source.at->key) == 0;
      if (!is_hidden) {
        last_head = front.head;
        merged_[taken] = *source.at;
        merged_from_[taken] = &source;
        ++taken;
      }
      complete = advance(&front);
    } while (complete && taken < most && front.head < second_head_);
    if (last_head == second_head_ && merged_[taken - 1].sequence <= reader_) {
      complete = pass_hidden(last_head, merged_[taken - 1], source) && complete;
    }
    if (complete) choose_front();
  } while (complete && taken < most && fronts_[first_].head != UINT64_MAX);
  // What is older was left out. (Of entries taken singly the newest is not known.)
  stretch_distinct_ = stretch_lasting_ && reader_ != 0 && stretch_newest_ <= reader_;
  current_ = merged_.data();
  stretch_end_ = current_ + taken;
  expected_left_ -= std::min(expected_left_, uint64_t{taken});
}

bool MergingIterator::pass_hidden(uint64_t head, const EntryView& entry, const Source& source) {
  bool complete = true;
  for (Front& front : fronts_) {
    if (front.head != head || front.source == &source) continue;
    if (compare_behind_head(source, entry.key, *front.source, front.source->at->key) != 0) continue;
    note_source(*front.source);
    if (!advance(&front)) complete = false;
  }
  return complete;
}

void MergingIterator::fail(const Status& status) {
  if (status_.ok()) status_ = status;
  current_ = nullptr;
}

// Whoever seeks to get on would do so for ever.
void MergingIterator::fail_order() {
  fail(Status::corruption("the entries of a table are out of order; verify() says where"));
}

void MergingIterator::seek_first() {
  forward_ = true;
  for (Source& source : sources_) source.child->seek_first();
  rebuild();
}

void MergingIterator::seek_last() {
  forward_ = false;
  for (Source& source : sources_) source.child->seek_last();
  rebuild();
}

void MergingIterator::seek(std::string_view key, SequenceNumber sequence) {
  forward_ = true;
  seek_children(key, sequence);
  rebuild();
  if (valid() && current_->key < key) fail_order();
}

void MergingIterator::seek_children(std::string_view key, SequenceNumber sequence) {
  for (Source& source : sources_) {
    source.arrived = false;
    source.child->expect(expected_of(source));
  }
  if (sources_.size() == 1) return sources_.front().child->seek(key, sequence);
  int step = 0;
  while (!seek_step_in_all(sources_, step, key, sequence)) ++step;
}

// The oldest child first: bottoms pass what is marked page by page, and what they find spares the
// others the way there, which memtables go key by key.
bool MergingIterator::pass_dead(SequenceNumber visible, std::size_t most, uint64_t* passed) {
  ASHLAR_CHECK(valid() && forward_);
  const std::string from(current_->key);
  seek_children(from, kMaximumSequence);
  std::string nearest;
  for (auto source = sources_.rbegin(); source != sources_.rend() && nearest != from; ++source) {
    source->child->find_live(visible, most, &nearest, passed);
    if (!source->child->status().ok()) {
      fail(source->child->status());
      return true;
    }
  }
  if (!nearest.empty()) {
    seek(nearest, kMaximumSequence);
    return nearest != from;
  }
  fronts_.clear();
  current_ = nullptr;
  return true;
}

bool MergingIterator::has_older(SequenceNumber deletion) const {
  return std::any_of(sources_.begin(), sources_.end(),
                     [&](const Source& source) { return source.child->newest() < deletion; });
}

bool MergingIterator::pass_older(SequenceNumber deletion, std::string_view end) {
  ASHLAR_CHECK(valid() && forward_);
  if (!has_older(deletion)) return false;
  const std::string from(current_->key);
  for (Source& source : sources_) {
    EntryIterator& child = *source.child;
    const bool is_older = child.newest() < deletion;
    child.expect(expected_of(source));
    if (is_older && end.empty()) {
      child.seek_last();
      if (child.valid()) child.next();
    } else {
      child.seek(is_older ? end : from, kMaximumSequence);
      if (is_older && child.valid() && child.entry().key < end) fail_order();
    }
  }
  rebuild();
  return true;
}

bool MergingIterator::pass_older_back(SequenceNumber deletion, std::string_view end,
                                      std::string_view key) {
  ASHLAR_CHECK(!forward_);
  if (!has_older(deletion)) return false;
  for (Source& source : sources_) {
    seek_child_before(source.child.get(), source.child->newest() < deletion ? end : key);
  }
  rebuild();
  return true;
}

void MergingIterator::renew(SequenceNumber visible) {
  learn_shares();
  for (Source& source : sources_) source.child->renew(visible);
  if (reader_ != 0) reader_ = visible;
  expected_ = UINT64_MAX;
  switches_ = 0;
  current_ = nullptr;
}

void MergingIterator::seek_before(std::string_view key) {
  forward_ = false;
  for (Source& source : sources_) seek_child_before(source.child.get(), key);
  rebuild();
  if (valid() && current_->key >= key) fail_order();
}

}  // namespace ashlar
