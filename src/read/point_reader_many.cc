// Reading several keys at once.
#include <algorithm>
#include <array>
#include <bit>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/immediate.h"
#include "base/limits.h"
#include "base/no_wait.h"
#include "base/try.h"
#include "read/point_reader.h"
#include "read/value_reader.h"
#include "version/key_search.h"

namespace ashlar {
namespace {

// So many keys after one step of a key comes its next: meanwhile its memory arrives.
constexpr std::size_t kDistance = 4;
// Keys read under one EpochGuard, which keeps others from giving memory back.
constexpr std::size_t kKeysPerGuard = 512;
// run_immediately() looks at its time before each such value; smaller ones take a millisecond for
// kKeysPerGuard at most.
constexpr std::size_t kTimedValueBytes = 4096;
// Keys that prefetch() takes through each step together.
constexpr std::size_t kKeysPerPrefetch = 16;
// A read that took longer than this waited for the disk.
constexpr uint64_t kWaitForDisk = 20'000;  // ns

// Objects for the keys that are on their way, by their numbers.
template <typename T, std::size_t kSize>
class Ring {
 public:
  T& operator[](std::size_t number) { return items_[number % kSize]; }

 private:
  std::array<T, kSize> items_;
};

template <typename Visit>
void for_each_memtable(const ReadView& view, const Visit& visit) {
  if (view.active->has_entries()) visit(*view.active);
  for (const auto& memtable : view.immutables) visit(*memtable);
}

// KeySearch::go_on(), and the same step in the memtables.
inline void prefetch_step(const ReadView& view, uint64_t hash, int step, KeySearch* in_tables) {
  if (step == 1) {
    for_each_memtable(view, [&](const Memtable& memtable) { memtable.prefetch_records(hash); });
  }
  in_tables->go_on(step);
}

}  // namespace

Status PointReader::find_many(std::span<const std::string_view> keys, const Snapshot* snapshot,
                              const VisitValue& visit, uint64_t now_ms) const {
  if (snapshot != nullptr) ASHLAR_TRY(views_.check_age(snapshot->sequence()));
  if (now_ms == 0)
    now_ms = clock_.now_ms_at(snapshot != nullptr ? snapshot->sequence() : kMaximumSequence);
  ReadPoint point{};
  std::shared_ptr<const ReadView> kept;  // behind the first guard
  std::vector<std::size_t> on_disk;
  for (std::size_t first = 0; first < keys.size(); first += kKeysPerGuard) {
    if (keys.size() > kKeysPerGuard) ASHLAR_TRY(immediate::check_time());
    const EpochGuard guard;
    if (first == 0) point = views_.read_point(snapshot);
    const auto some = keys.subspan(first, std::min(kKeysPerGuard, keys.size() - first));
    const std::size_t before = on_disk.size();
    ASHLAR_TRY(find_in_memory(
        point, some, now_ms, [&](std::size_t i, auto... found) { visit(first + i, found...); },
        &on_disk));
    for (std::size_t i = before; i < on_disk.size(); ++i) on_disk[i] += first;
    if (!kept && (keys.size() > kKeysPerGuard || !on_disk.empty())) {
      kept = point.view->shared_from_this();
    }
  }
  if (on_disk.empty()) return {};
  std::vector<std::string_view> left;
  left.reserve(on_disk.size());
  for (std::size_t i : on_disk) left.push_back(keys[i]);
  return find_on_disk(point, left, now_ms,
                      [&](std::size_t i, auto... found) { visit(on_disk[i], found...); });
}

void PointReader::prefetch(std::span<const std::string_view> keys) const {
  std::array<uint64_t, kKeysPerPrefetch> hashes;
  std::array<KeySearch, kKeysPerPrefetch> searches;
  for (std::size_t first = 0; first < keys.size(); first += kKeysPerPrefetch) {
    const auto some = keys.subspan(first, std::min(kKeysPerPrefetch, keys.size() - first));
    const EpochGuard guard;
    const ReadView& view = *views_.read_point(nullptr).view;
    for (std::size_t i = 0; i < some.size(); ++i) {
      hashes[i] = hash_key(some[i]);
      for_each_memtable(view, [&](const Memtable& memtable) { memtable.prefetch(hashes[i]); });
      searches[i].begin(*view.version, some[i], hashes[i]);
    }
    for (int step = 1; step < KeySearch::kSteps; ++step) {
      for (std::size_t i = 0; i < some.size(); ++i) {
        prefetch_step(view, hashes[i], step, &searches[i]);
      }
    }
  }
}

// Of keys for which files may have to be read, only the numbers are added to *left.
template <typename Visit>
Status PointReader::find_in_memory(const ReadPoint& point, std::span<const std::string_view> keys,
                                   uint64_t now_ms, const Visit& visit,
                                   std::vector<std::size_t>* left) const {
  struct Search {
    uint64_t hash;
    KeySearch in_tables;
  };
  enum class Found : unsigned char { kNothing, kEntry, kLater };
  struct Reading {
    Found what;
    EntryView entry;
    FoundEntry found;
  };
  constexpr std::size_t kLookUp = KeySearch::kSteps;  // the steps behind those of the search
  constexpr std::size_t kBring = kLookUp + 1;
  Ring<Search, std::bit_ceil(kLookUp * kDistance + 1)> searches;
  Ring<Reading, std::bit_ceil(kDistance + 1)> readings;
  const ReadView& view = *point.view;
  const std::size_t distance = std::min(kDistance, keys.size());

  const auto begin = [&](std::size_t i) {
    Search& search = searches[i];
    search.hash = hash_key(keys[i]);
    for_each_memtable(view, [&](const Memtable& memtable) { memtable.prefetch(search.hash); });
    search.in_tables.begin(*view.version, keys[i], search.hash);
  };
  const auto go_on = [&](std::size_t i, int step) {
    Search& search = searches[i];
    prefetch_step(view, search.hash, step, &search.in_tables);
  };
  const auto look_up = [&](std::size_t i) -> Status {
    const Search& search = searches[i];
    auto& [what, entry, found] = readings[i];
    bool is_present = view.find_in_memtables(keys[i], search.hash, point.visible, &entry);
    if (!is_present && search.in_tables.may_wait_for_disk()) {
      what = Found::kLater;
      return {};
    }
    if (!is_present) {
      ASHLAR_TRY_ASSIGN(is_present, search.in_tables.finish(point.visible, &found.lookup));
      if (is_present) entry = found.lookup.entry;
    }
    what = is_present ? Found::kEntry : Found::kNothing;
    if (is_present && entry.value_is_pointer &&
        !prefetch_pointed_value(*view.version, entry.value)) {
      what = Found::kLater;
    }
    return {};
  };
  const auto hand_over = [&](std::size_t i) -> Status {
    auto& [what, entry, found] = readings[i];
    if (what == Found::kLater) {
      left->push_back(i);
      return {};
    }
    Status brought = what == Found::kEntry
                         ? bring(view, keys[i], point.visible, entry, &found, now_ms)
                         : Status::no_such_key();
    if (!brought.ok() && !brought.is(StatusCode::kNotFound)) return brought;
    if (found.value.size() >= kTimedValueBytes) [[unlikely]]
      ASHLAR_TRY(immediate::check_time());
    visit(i, brought.ok() ? &found.value : nullptr, found.expires_at_ms);
    return {};
  };

  for (std::size_t turn = 0; turn < keys.size() + kBring * distance; ++turn) {
    // Of the key that began `step` distances ago, if there is one.
    const auto at = [&](std::size_t step) { return turn - step * distance; };
    if (at(kBring) < keys.size()) ASHLAR_TRY(hand_over(at(kBring)));
    if (at(kLookUp) < keys.size()) ASHLAR_TRY(look_up(at(kLookUp)));
    for (std::size_t step = kLookUp - 1; step > 0; --step) {
      if (at(step) < keys.size()) go_on(at(step), static_cast<int>(step));
    }
    if (turn < keys.size()) begin(turn);
  }
  return {};
}

// Whoever holds point.view. Much of what is not in memory may still be in a cache, where sharing
// the work would take longer than doing it: that begins once a key had to wait. Huge values, which
// take longer than a wait and much memory, are read one by one.
Status PointReader::find_on_disk(const ReadPoint& point, std::span<const std::string_view> keys,
                                 uint64_t now_ms, const VisitValue& visit) const {
  struct Result {
    Status status;
    std::string value;
    uint64_t expires_at_ms = 0;
  };
  const auto find_one = [&](std::size_t i, Result* result) {
    const EpochGuard guard;
    FoundEntry found;
    result->status = find_in(*point.view, keys[i], point.visible, &found, now_ms);
    if (result->status.ok()) result->value.assign(found.value);
    result->expires_at_ms = found.expires_at_ms;
  };
  const auto hand_over = [&](std::size_t i, const Result& result) -> Status {
    if (!result.status.ok() && !result.status.is(StatusCode::kNotFound)) return result.status;
    const std::string_view value = result.value;
    visit(i, result.status.ok() ? &value : nullptr, result.expires_at_ms);
    return {};
  };
  std::size_t next = 0;
  Result result;
  for (bool is_worth_it = false; next < keys.size() && !is_worth_it; ++next) {
    ASHLAR_TRY(immediate::check_time());
    const uint64_t start = env_.monotonic_ns();
    find_one(next, &result);
    const bool has_waited = env_.monotonic_ns() - start > kWaitForDisk;
    is_worth_it = has_waited && result.value.size() < kHugeValueBytes && !NoWaitScope::is_active();
    ASHLAR_TRY(hand_over(next, result));
  }
  while (next < keys.size()) {
    std::vector<Result> results(std::min(keys.size() - next, kKeysPerGuard));
    readers_.run(results.size(), [&](std::size_t i) { find_one(next + i, &results[i]); });
    for (std::size_t i = 0; i < results.size(); ++i) {
      ASHLAR_TRY(hand_over(next + i, results[i]));
      results[i] = {};
    }
    next += results.size();
  }
  return {};
}

}  // namespace ashlar
