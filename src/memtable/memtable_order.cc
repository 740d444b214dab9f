#include "memtable/memtable_order.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "base/key_prefix.h"
#include "base/prefetch.h"
#include "memtable/memtable.h"

namespace ashlar {
namespace {

// Runs are merged until each is at least this many times as long as the next newer one. Every
// range searches all of them, and moving an item costs a few nanoseconds: better few runs.
constexpr std::size_t kRunRatio = 16;
// Shorter runs are merged with whatever comes: copying them costs less than searching them.
constexpr std::size_t kLeastRun = 128;
// So many items are merged in the time in which a range searches one run more.
constexpr std::size_t kItemsMovedInSearch = 32;
// Longer runs are not merged while somebody waits: a run of a million would take him 20 ms.
constexpr std::size_t kLongestMergedAtOnce = 8 << 10;
constexpr std::size_t kItemsBetweenSamples = 16;
constexpr std::size_t kSamplesBetweenCoarse = 32;
// Fewer items are compared, as counting digits takes a while by itself.
constexpr std::size_t kLeastItemsToCount = 2048;
// A stem is what so many keys with the same head have in common, taken from among all of them.
constexpr std::ptrdiff_t kKeysOfStem = 16;
constexpr std::size_t kMostStems = 4096;
constexpr std::size_t kMostStemBytes = 256;
// Stems are worth their while if one of so many keys has one.
constexpr std::size_t kShareOfStems = 4;
// Items of older runs whose heads may be made anew for stems, in some 3 ms.
constexpr std::size_t kMostHeadedAnew = 64 << 10;
// Unsorted records that is_nearly_sorted() accepts. Their number is estimated from the mean size.
constexpr std::size_t kMaximumQuickRecords = 1024;
constexpr std::size_t kMaximumQuickBytes = 256 << 10;
// Records that are asked for before their turn.
constexpr std::size_t kRecordsAhead = 16;
// The keys of a queue share their head, and the older ones all come first.
constexpr int kStreakBeforeSearch = 2;

// Digit by digit, the least significant first (Knuth, TAOCP vol. 3, 5.2.5); stable. A million items
// take a fifth of the time of std::sort().
void sort_by_head(SortedRuns::Items* items) {
  constexpr std::size_t kDigits = sizeof(uint64_t);
  constexpr std::size_t kValues = 256;
  const auto digit_of = [](uint64_t head, std::size_t digit) {
    return static_cast<std::size_t>(head >> (8 * digit) & 0xff);
  };
  std::array<std::array<uint32_t, kValues>, kDigits> counts{};
  for (const SortedRuns::Item& item : *items) {
    for (std::size_t digit = 0; digit < kDigits; ++digit)
      ++counts[digit][digit_of(item.head, digit)];
  }
  SortedRuns::Items other(items->size());
  for (std::size_t digit = 0; digit < kDigits; ++digit) {
    std::array<uint32_t, kValues>& places = counts[digit];
    if (places[digit_of(items->front().head, digit)] == items->size()) continue;  // all the same
    std::exclusive_scan(places.begin(), places.end(), places.begin(), uint32_t{0});
    for (const SortedRuns::Item& item : *items) {
      other[places[digit_of(item.head, digit)]++] = item;
    }
    items->swap(other);
  }
}

// How many items have the same head as the one before them.
std::size_t count_same_heads(const SortedRuns::Items& sorted) {
  std::size_t same = 0;
  for (std::size_t i = 1; i < sorted.size(); ++i) same += sorted[i - 1].head == sorted[i].head;
  return same;
}

// How many of the sorted elements come first for which `before` holds. Halves without a branch on
// what is found, which no processor could foresee.
template <typename Element, typename Before>
std::size_t count_first(std::span<const Element> sorted, const Before& before) {
  const Element* at = sorted.data();
  std::size_t left = sorted.size();
  while (left > 1) {
    const std::size_t half = left / 2;
    at += before(at[half - 1]) ? half : 0;
    left -= half;
  }
  const auto passed = static_cast<std::size_t>(at - sorted.data());
  return passed + (left == 1 && before(*at) ? 1 : 0);
}

// The first item behind `at`, which has a lower head, that hasn't. Looks nearby first.
const SortedRuns::Item* pass_lower(const SortedRuns::Item* at, const SortedRuns::Item* end,
                                   uint64_t head) {
  // One by one as far as it mostly is: that takes one wrong guess at a branch, halving several.
  const SortedRuns::Item* const near = at + std::min<std::ptrdiff_t>(end - at - 1, 2 * kRunRatio);
  for (; at != near; ++at) {
    if (at[1].head >= head) return at + 1;
  }
  std::ptrdiff_t step = 2 * kRunRatio;
  while (step < end - at && at[step].head < head) {
    at += step;
    step *= 2;
  }
  return std::partition_point(at + 1, at + std::min(step, end - at),
                              [=](const SortedRuns::Item& item) { return item.head < head; });
}

}  // namespace

SortedRuns::Run::Run(Items sorted) : memory_(std::make_shared<Memory>()) {
  memory_->items = std::move(sorted);
  memory_->sample();
  show();
}

SortedRuns::Run::Run(const Run& older, std::span<const Item> behind) : memory_(older.memory_) {
  const std::size_t count = older.items_.size() + behind.size();
  if (memory_->items.size() != older.items_.size() || memory_->items.capacity() < count) {
    memory_ = std::make_shared<Memory>();
    memory_->items.reserve(count + count / 4);
    memory_->items.assign(older.items_.begin(), older.items_.end());
  }
  memory_->items.insert(memory_->items.end(), behind.begin(), behind.end());
  memory_->sample();
  show();
}

void SortedRuns::Run::Memory::sample() {
  const std::size_t most = items.capacity() / kItemsBetweenSamples + 1;
  samples.reserve(most);
  coarse_samples.reserve(most / kSamplesBetweenCoarse);
  while (samples.size() * kItemsBetweenSamples < items.size()) {
    samples.push_back(items[samples.size() * kItemsBetweenSamples].head);
    if (samples.size() % kSamplesBetweenCoarse == 0) coarse_samples.push_back(samples.back());
  }
}

int compare_keys(const Memtable& memtable, const SortedRuns::Item& a, const SortedRuns::Item& b) {
  if (a.head != b.head) return a.head < b.head ? -1 : 1;
  return compare_keys(memtable.key_at(a.record), memtable.key_at(b.record));
}

SoughtKey::SoughtKey(const Memtable& memtable, const SortedRuns& runs, std::string_view sought)
    : key(sought) {
  // The prefix may be that of a key which is being added.
  if (runs.runs.empty()) return;
  if (runs.prefix_bytes > 0) {
    const std::string_view any = memtable.key_at(runs.runs.front()->items().front().record);
    const std::string_view prefix = any.substr(0, runs.prefix_bytes);
    if (common_prefix_bytes(key, any, prefix.size()) < prefix.size()) {
      side = key < prefix ? -1 : 1;
      return;
    }
  }
  head = runs.head_of(key);
}

// All before them are below the head, and none behind them is.
std::span<const uint64_t> samples_near(const SortedRuns::Run& run, const SoughtKey& sought) {
  const uint64_t head = sought.head;
  const std::size_t below =
      count_first(run.coarse_samples(), [=](uint64_t at) { return at < head; });
  const std::span<const uint64_t> rest = run.samples().subspan(below * kSamplesBetweenCoarse);
  return rest.first(std::min(rest.size(), kSamplesBetweenCoarse));
}

ItemRange sampled_range(const SortedRuns::Run& run, std::span<const uint64_t> near,
                        const SoughtKey& sought) {
  const std::span<const uint64_t> samples = run.samples();
  const SortedRuns::Item* const begin = run.items().data();
  const SortedRuns::Item* const end = begin + run.items().size();
  if (sought.side != 0) return sought.side < 0 ? ItemRange{begin, begin} : ItemRange{end, end};
  // Between the last sample below the head and the first one above it.
  const uint64_t head = sought.head;
  const std::size_t below = static_cast<std::size_t>(near.data() - samples.data()) +
                            count_first(near, [=](uint64_t at) { return at < head; });
  if (below == 0 && samples.front() != head) return {begin, begin};
  std::size_t above = below;
  if (above < samples.size() && samples[above] == head) ++above;
  if (above < samples.size() && samples[above] == head) {
    above = count_first(samples, [=](uint64_t at) { return at <= head; });
  }
  const SortedRuns::Item* const from = begin + (below - (below > 0)) * kItemsBetweenSamples;
  const SortedRuns::Item* const to =
      above < samples.size() ? begin + above * kItemsBetweenSamples : end;
  return {from, to};
}

ItemRange without_lower_heads(const ItemRange& range, const SoughtKey& sought) {
  const auto is_lower = [head = sought.head](const SortedRuns::Item& item) {
    return item.head < head;
  };
  return {range.from + count_first(std::span(range.from, range.to), is_lower), range.to};
}

const SortedRuns::Item* find_in_range(const Memtable& memtable, const ItemRange& range,
                                      const SoughtKey& sought) {
  const auto is_lower = [&](const SortedRuns::Item& item) {
    return item.head == sought.head && compare_keys(memtable.key_at(item.record), sought.key) < 0;
  };
  if (range.from == range.to || !is_lower(*range.from)) return range.from;
  // As when a queue's first item is sought behind the tombstones of earlier ones.
  if (is_lower(range.to[-1])) return range.to;
  return std::partition_point(range.from + 1, range.to, is_lower);
}

const SortedRuns::Item* find_in_run(const Memtable& memtable, const SortedRuns::Run& run,
                                    const SoughtKey& sought) {
  const ItemRange range = sampled_range(run, samples_near(run, sought), sought);
  return find_in_range(memtable, without_lower_heads(range, sought), sought);
}

std::shared_ptr<const SortedRuns> MemtableOrder::sorted() {
  const std::lock_guard lock(mutex_);
  const std::size_t end = memtable_end();
  const std::size_t from = sorted_up_to();
  if (end == from) return current_;

  SortedRuns next = *current_;
  const std::size_t prefix = memtable_.contents_.common_prefix.load(std::memory_order_relaxed);
  if (next.runs.empty()) next.prefix_bytes = prefix;
  if (prefix < next.prefix_bytes) {
    next.prefix_bytes = prefix;
    next.stems = nullptr;
    head_anew(&next);
  }

  Items fresh = sort_new_records(from, end, &next);
  const auto least = [&] { return std::max(fresh.size() * kRunRatio, kLeastRun); };
  while (!next.runs.empty() && next.runs.back()->items().size() < least() &&
         next.runs.back()->items().size() + fresh.size() <= kLongestMergedAtOnce) {
    fresh = merge(next.runs.back()->items(), fresh);
    next.runs.pop_back();
  }
  // Frequent scans sort too few records at a time for sort() to find stems.
  if (fresh.size() >= std::max(kLeastItemsToCount, 2 * items_without_stems_)) {
    items_without_stems_ = fresh.size();
    choose_stems(&fresh, &next);
  }
  if (!fresh.empty()) next.runs.push_back(std::make_shared<const Run>(std::move(fresh)));
  show(std::move(next));
  sorted_up_to_.store(end, std::memory_order_release);
  return current_;
}

bool MemtableOrder::is_nearly_sorted() {
  const std::size_t from = sorted_up_to();
  const std::size_t bytes = memtable_end() - from;
  if (bytes == 0) return true;
  const std::size_t records = memtable_.entry_count();
  if (bytes > kMaximumQuickBytes || records * bytes / memtable_.used_bytes() > kMaximumQuickRecords)
    return false;
  // A shorter common prefix gives every record a new head.
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return lock && (records <= kMaximumQuickRecords ||
                  memtable_.contents_.common_prefix.load(std::memory_order_relaxed) >=
                      current_->prefix_bytes);
}

uint64_t MemtableOrder::searches_to_merge(const SortedRuns& runs, std::size_t place) {
  const std::size_t older = runs.runs[place]->items().size();
  const std::size_t newer = runs.runs[place + 1]->items().size();
  return older < newer * kRunRatio ? 0 : (older + newer) / kItemsMovedInSearch;
}

std::size_t MemtableOrder::find_pair(const SortedRuns& runs) const {
  for (std::size_t i = runs.runs.size(); i-- > 1;) {
    if (searches_to_merge(runs, i - 1) <= searches_.load(std::memory_order_relaxed)) return i - 1;
  }
  return runs.runs.size();
}

void MemtableOrder::merge_runs() {
  const std::lock_guard merging(merging_mutex_);
  std::unique_lock lock(mutex_);
  for (std::size_t place = find_pair(*current_); place < current_->runs.size();
       place = find_pair(*current_)) {
    searches_.fetch_sub(searches_to_merge(*current_, place), std::memory_order_relaxed);
    const auto older = current_->runs[place];
    const auto newer = current_->runs[place + 1];
    lock.unlock();
    const auto merged = is_behind(older->items(), newer->items())
                            ? std::make_shared<const Run>(*older, newer->items())
                            : std::make_shared<const Run>(merge(older->items(), newer->items()));
    lock.lock();
    SortedRuns next = *current_;
    // Meanwhile a newer run may have gone into another one, or heads may have become longer.
    if (place + 1 < next.runs.size() && next.runs[place] == older &&
        next.runs[place + 1] == newer) {
      next.runs[place] = merged;
      next.runs.erase(next.runs.begin() + static_cast<std::ptrdiff_t>(place) + 1);
    }
    show(std::move(next));
  }
}

std::size_t MemtableOrder::memtable_end() const {
  return memtable_.complete_end();
}

void MemtableOrder::show(SortedRuns runs) {
  current_ = std::make_shared<const SortedRuns>(std::move(runs));
  newest_.store(current_.get(), std::memory_order_relaxed);
  uint64_t least = UINT64_MAX;
  for (std::size_t i = 0; i + 1 < current_->runs.size(); ++i) {
    least = std::min(least, searches_to_merge(*current_, i));
  }
  searches_to_merge_.store(least, std::memory_order_relaxed);
  // Searches of a single run pay for nothing.
  if (least == UINT64_MAX) searches_.store(0, std::memory_order_relaxed);
}

MemtableOrder::Items MemtableOrder::sort_new_records(std::size_t from, std::size_t to,
                                                     SortedRuns* runs) const {
  Items run;
  // About as many as there are in this part: more would be memory that nobody has counted.
  const std::size_t share = memtable_.entry_count() * (to - from) / (memtable_.used_bytes() - 8);
  run.reserve(share + share / 16 + 16);
  bool in_order = true;
  for (std::size_t at = from; at < to;) {
    const char* const bytes = memtable_.arena_.data() + at;
    const auto size = load<uint32_t>(bytes + 12);
    if (Memtable::kind_of(bytes) != EntryKind::kDeleteRange) {
      const auto number = static_cast<RecordNumber>(at / 8);
      const uint64_t head = runs->head_of(Memtable::key_of(bytes));
      const Item item{head, number};
      in_order = in_order && (run.empty() || compare_keys(memtable_, run.back(), item) < 0);
      run.push_back(item);
    }
    const std::size_t next = Memtable::record_end(at, size);
    prefetch_record_ahead(bytes, next - at);
    at = next;
  }
  sort(&run, in_order, runs);
  const auto end = std::unique(run.begin(), run.end(), [this](const Item& a, const Item& b) {
    return compare_keys(memtable_, a, b) == 0;
  });
  run.erase(end, run.end());
  return run;
}

void MemtableOrder::sort(Items* items, bool in_order, SortedRuns* runs) const {
  if (items->size() < kLeastItemsToCount) {
    if (in_order) return;
    std::sort(items->begin(), items->end(), [this](const Item& a, const Item& b) {
      const int order = compare_keys(memtable_, a, b);
      return order != 0 ? order < 0 : a.record > b.record;
    });
    return;
  }
  if (!in_order) sort_by_head(items);
  choose_stems(items, runs);
  if (in_order) return;
  for (auto first = items->begin(); first != items->end();) {
    const auto last = std::find_if(first + 1, items->end(),
                                   [&](const Item& item) { return item.head != first->head; });
    if (last - first > 1) sort_equal_heads(first, last);
    first = last;
  }
}

// From older to newer records to the order of keys, the newest record of each first. Mostly all are
// versions of one key, and then there is nothing to sort.
void MemtableOrder::sort_equal_heads(Items::iterator first, Items::iterator last) const {
  std::reverse(first, last);
  const std::string_view key = memtable_.key_at(first->record);
  const bool of_one_key = std::all_of(
      first + 1, last, [&](const Item& item) { return memtable_.key_at(item.record) == key; });
  if (of_one_key) return;
  std::stable_sort(first, last, [this](const Item& a, const Item& b) {
    return memtable_.key_at(a.record) < memtable_.key_at(b.record);
  });
}

bool MemtableOrder::is_behind(std::span<const Item> older, std::span<const Item> newer) const {
  return compare_keys(memtable_, older.back(), newer.front()) < 0;
}

const MemtableOrder::Item* MemtableOrder::pass_lower_keys(const Item* at, const Item* end,
                                                          const Item& bound) const {
  const auto is_lower = [&](const Item& item) { return compare_keys(memtable_, item, bound) < 0; };
  if (bound.head != UINT64_MAX) end = pass_lower(at, end, bound.head + 1);
  if (is_lower(end[-1])) return end;
  std::ptrdiff_t step = 2;
  for (; step < end - at && is_lower(at[step]); step *= 2) at += step;
  return std::partition_point(at + 1, at + std::min(step, end - at), is_lower);
}

MemtableOrder::Items MemtableOrder::merge(std::span<const Item> older,
                                          std::span<const Item> newer) const {
  Items merged(older.size() + newer.size());
  Item* to = merged.data();
  const Item* a = older.data();
  const Item* b = newer.data();
  const Item* const a_end = a + older.size();
  const Item* const b_end = b + newer.size();
  const auto take = [&to](const Item** from, const Item* end) {
    to = std::copy(*from, end, to);
    *from = end;
  };
  int streak = 0;  // of older items that were taken by comparing their keys
  while (a != a_end && b != b_end) {
    if (a->head < b->head) {
      take(&a, pass_lower(a, a_end, b->head));
      continue;
    }
    if (b->head < a->head) {
      take(&b, pass_lower(b, b_end, a->head));
      continue;
    }
    const int order = compare_keys(memtable_, *a, *b);
    if (order == 0) ++a;  // the newer record leads to it
    streak = order < 0 ? streak + 1 : 0;
    if (streak < kStreakBeforeSearch) {
      order < 0 ? take(&a, a + 1) : take(&b, b + 1);
      continue;
    }
    streak = 0;
    take(&a, pass_lower_keys(a, a_end, *b));
  }
  take(&a, a_end);
  take(&b, b_end);
  merged.resize(static_cast<std::size_t>(to - merged.data()));
  return merged;
}

std::size_t MemtableOrder::find_stems(std::span<const Item> items, std::size_t prefix_bytes,
                                      std::vector<KeyStems::Stem>* stems) const {
  const auto rest_of = [&](const Item& item) {
    return memtable_.key_at(item.record).substr(prefix_bytes);
  };
  std::size_t same = 0;
  for (auto first = items.begin(); first != items.end() && stems->size() < kMostStems;) {
    const auto last = std::find_if(first + 1, items.end(),
                                   [&](const Item& item) { return item.head != first->head; });
    const std::ptrdiff_t step = (last - first) / kKeysOfStem;
    if (step > 0) {
      const std::string_view one = rest_of(*first);
      std::string_view stem = one.substr(0, kMostStemBytes);
      bool differ = false;
      for (auto at = first + step; at < last; at += step) {
        const std::string_view other = rest_of(*at);
        differ |= other != one;
        stem = stem.substr(0, common_prefix_bytes(stem, other, stem.size()));
      }
      if (differ && stem.size() >= sizeof(uint64_t)) {
        stems->push_back({first->head, std::string(stem)});
        same += static_cast<std::size_t>(last - first);
      }
    }
    first = last;
  }
  return same;
}

// Of `fresh`, which are in the order of their heads and stay so. Only if many of them can't be told
// apart by these, and more can with stems, which leave less room for the rest of a key. All heads
// have to be made anew then, and somebody may wait for that.
void MemtableOrder::choose_stems(Items* fresh, SortedRuns* runs) const {
  std::size_t others = 0;
  for (const auto& run : runs->runs) others += run->items().size();
  if (runs->stems != nullptr || others > kMostHeadedAnew) return;
  std::vector<KeyStems::Stem> stems;
  if (find_stems(*fresh, runs->prefix_bytes, &stems) < fresh->size() / kShareOfStems) return;
  for (const auto& run : runs->runs) find_stems(run->items(), runs->prefix_bytes, &stems);
  SortedRuns with_stems = *runs;
  with_stems.stems = std::make_shared<const KeyStems>(std::move(stems));
  Items headed = *fresh;
  head_anew(with_stems, headed);
  sort_by_head(&headed);
  if (count_same_heads(headed) >= count_same_heads(*fresh)) return;
  fresh->swap(headed);
  head_anew(&with_stems);
  *runs = std::move(with_stems);
}

void MemtableOrder::head_anew(const SortedRuns& runs, std::span<Item> items) const {
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i + kRecordsAhead < items.size()) {
      prefetch_line(memtable_.record(items[i + kRecordsAhead].record));
    }
    items[i].head = runs.head_of(memtable_.key_at(items[i].record));
  }
}

void MemtableOrder::head_anew(SortedRuns* runs) const {
  for (auto& run : runs->runs) {
    Items headed(run->items().begin(), run->items().end());
    head_anew(*runs, headed);
    run = std::make_shared<const Run>(std::move(headed));
  }
}

}  // namespace ashlar
