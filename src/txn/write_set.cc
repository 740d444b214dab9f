#include "txn/write_set.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <new>
#include <utility>

#include "base/hash.h"
#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/range_tombstones.h"
#include "base/try.h"
#include "db/write/commit_size.h"

namespace ashlar {
namespace {

// More than a write takes besides its key and value, here or in a commit.
constexpr std::size_t kBytesPerWrite = kMemtableBytesPerRecord + 32;

std::size_t size_of(const WriteSet::Write& write) {
  return bytes_in_commit(write.key, write.value, write.expires_at_ms);
}

}  // namespace

void WriteSet::set(std::string_view key, std::string_view value, uint64_t expires_at_ms) {
  append(EntryKind::kSet, key, value, expires_at_ms);
}

void WriteSet::del(std::string_view key) {
  append(EntryKind::kDelete, key, {}, 0);
}

void WriteSet::del_range(std::string_view from, std::string_view to) {
  append(EntryKind::kDeleteRange, from, to, 0);
}

[[gnu::always_inline]] inline void WriteSet::record(const Write& write) {
  journal_.push_back(write);
  held_bytes_ += write.key.size() + write.value.size() + kBytesPerWrite;
  if (write.kind == EntryKind::kDeleteRange) has_ranges_ = true;
  if (write.kind == EntryKind::kSet && !empty_.empty()) forget_empty(journal_.back());
}

void WriteSet::append(EntryKind kind, std::string_view key, std::string_view value,
                      uint64_t expires_at_ms) {
  if (journal_.empty()) journal_.reserve(kFewWrites / 2);
  record({kind, bytes_.keep(key), bytes_.keep(value), expires_at_ms});
}

void WriteSet::borrow(const Write& write) {
  record(write);
}

void WriteSet::borrow_all(const WriteSet& other) {
  for (const Write& write : other.journal_) record(write);
}

void WriteSet::put_rest_in_order() const {
  replaced_.reserve(journal_.capacity());  // nothing may fail behind a write's place among points_
  while (replaced_.size() < journal_.size()) apply_next();
}

void WriteSet::apply_next() const {
  const std::size_t at = replaced_.size();
  const Write& write = journal_[at];
  std::size_t replaced = kNone;
  if (write.kind == EntryKind::kDeleteRange) {
    const auto end = write.value.empty() ? points_.end() : points_.lower_bound(write.value);
    for (auto point = points_.lower_bound(write.key); point != end; point = points_.erase(point)) {
      commit_bytes_ -= size_of(journal_[point->second]);
    }
    deleted_.add(write.key, write.value);
  } else {
    const auto [point, is_new] = points_.try_emplace(write.key, at);
    if (!is_new) {
      replaced = std::exchange(point->second, at);
      commit_bytes_ -= size_of(journal_[replaced]);
    }
    commit_bytes_ += size_of(write);
  }
  replaced_.push_back(replaced);
}

void WriteSet::take_back_last() {
  const Write& write = journal_.back();
  if (write.kind == EntryKind::kDeleteRange) {
    // Nobody knows any more what it deleted.
    points_.clear();
    commit_bytes_ = 0;
    deleted_.clear();
    replaced_.clear();
    return;
  }
  commit_bytes_ -= size_of(write);
  if (replaced_.back() == kNone) {
    points_.erase(write.key);
  } else {
    points_.find(write.key)->second = replaced_.back();
    commit_bytes_ += size_of(journal_[replaced_.back()]);
  }
  replaced_.pop_back();
}

bool WriteSet::deletes(std::string_view key) const {
  if (!has_ranges_) return false;
  put_in_order();
  return deleted_.around(key).has_value();
}

std::optional<std::string_view> WriteSet::find_written(std::string_view from,
                                                       std::string_view to) const {
  const Write* const point = next_point(from, false);
  if (point != nullptr && before_end(point->key, to)) return point->key;
  for (const auto& [begin, end] : deleted_) {
    if (before_end(begin, to) && before_end(from, end)) return std::max(begin, from);
  }
  return std::nullopt;
}

const WriteSet::Write* WriteSet::last_about(std::string_view key) const {
  for (auto write = journal_.rbegin(); write != journal_.rend(); ++write) {
    const bool is_range = write->kind == EntryKind::kDeleteRange;
    if (is_range ? write->key <= key && before_end(key, write->value) : write->key == key) {
      return &*write;
    }
  }
  return nullptr;
}

std::size_t WriteSet::slot_of(std::string_view key) const {
  const std::size_t mask = slots_.size() - 1;
  std::size_t slot = hash_key(key) & mask;
  while (slots_[slot] != kNone && !same_key(journal_[slots_[slot]].key, key))
    slot = (slot + 1) & mask;
  return slot;
}

void WriteSet::hash_rest() const {
  constexpr std::size_t kMinimumSlots = 512;
  if (slots_.size() < 2 * journal_.size()) {
    std::vector<std::size_t> larger(std::max(kMinimumSlots, std::bit_ceil(2 * journal_.size())),
                                    kNone);
    displaced_.reserve(larger.size() / 2);
    displaced_.clear();
    slots_.swap(larger);
  }
  for (std::size_t at = displaced_.size(); at < journal_.size(); ++at) {
    displaced_.push_back(std::exchange(slots_[slot_of(journal_[at].key)], at));
  }
}

const WriteSet::Write* WriteSet::find(std::string_view key) const {
  if (are_few()) {
    const Write* const last = last_about(key);
    return last == nullptr || last->kind == EntryKind::kDeleteRange ? nullptr : last;
  }
  if (!has_ranges_) {
    hash_rest();
    const std::size_t at = slots_[slot_of(key)];
    return at == kNone ? nullptr : &journal_[at];
  }
  put_in_order();
  const auto found = points_.find(key);
  return found == points_.end() ? nullptr : &journal_[found->second];
}

bool WriteSet::may_have_points(std::string_view from, bool after, std::string_view to) const {
  constexpr std::size_t kZones = 61;
  constexpr std::size_t kZoneBytes = 11;  // what the records of one collection begin with
  if (are_few() || common_prefix_bytes(from, to, kZoneBytes) < kZoneBytes) return true;
  zones_.resize(kZones);
  const auto zone_of = [&](std::string_view key) -> auto& {
    return zones_[hash_key(key.substr(0, kZoneBytes)) % kZones];
  };
  for (; zoned_ < journal_.size(); ++zoned_) {
    const std::string_view key = journal_[zoned_].key;
    if (key.size() < kZoneBytes) continue;
    auto& [lowest, highest] = zone_of(key);
    if (lowest.empty() || key < lowest) lowest = key;
    highest = std::max(highest, key);
  }
  const auto& [lowest, highest] = zone_of(from);
  return (after ? from < highest : from <= highest) && lowest < to;
}

const WriteSet::Write* WriteSet::next_point(std::string_view key, bool after) const {
  put_in_order();
  const auto found = after ? points_.upper_bound(key) : points_.lower_bound(key);
  return found == points_.end() ? nullptr : &journal_[found->second];
}

const WriteSet::Write* WriteSet::previous_point(std::string_view key) const {
  put_in_order();
  const auto behind = key.empty() ? points_.end() : points_.lower_bound(key);
  return behind == points_.begin() ? nullptr : &journal_[std::prev(behind)->second];
}

std::string_view WriteSet::keep_successor(std::string_view key) {
  return bytes_.keep(std::string(key) + '\0');
}

std::vector<std::string_view> WriteSet::keys_alive_at(uint64_t now_ms) const {
  std::vector<std::string_view> keys;
  for (const Write& write : journal_) {
    const bool is_alive =
        write.kind == EntryKind::kSet && !has_expired(write.expires_at_ms, now_ms);
    if (is_alive && find(write.key) == &write) keys.push_back(write.key);
  }
  return keys;
}

void WriteSet::note_empty(std::string_view first, std::string_view last) {
  const std::optional<KeyRanges::Range> known = empty_.around(first);
  if (known && before_end(last, known->to)) return;
  empty_.add(bytes_.keep(first), keep_successor(last));
}

std::optional<KeyRanges::Range> WriteSet::empty_around(std::string_view key) {
  std::optional<KeyRanges::Range> range = empty_.around(key);
  if (range || !has_ranges_) return range;
  put_in_order();
  range = deleted_.around(key);
  if (!range) return range;
  // What was written behind the deletion may be seen.
  const Write* const before = previous_point(key);
  if (before != nullptr && before->key >= range->from) range->from = keep_successor(before->key);
  const Write* const behind = next_point(key, true);
  if (behind != nullptr && before_end(behind->key, range->to)) range->to = behind->key;
  return range;
}

void WriteSet::forget_empty(const Write& write) {
  try {
    if (write.kind == EntryKind::kDeleteRange) {
      empty_.remove(write.key, write.value);
    } else if (empty_.around(write.key)) {
      empty_.remove(write.key, keep_successor(write.key));
    }
  } catch (const std::bad_alloc&) {  // of a key: nothing has to be remembered
    empty_.clear();
  }
}

void WriteSet::mark(std::string_view name) {
  marks_.emplace_back(name, journal_.size());
}

bool WriteSet::rollback_to(std::string_view name) {
  const auto found = std::find_if(marks_.rbegin(), marks_.rend(),
                                  [&](const auto& mark) { return mark.first == name; });
  if (found == marks_.rend()) return false;
  marks_.erase(found.base(), marks_.end());
  truncate(marks_.back().second);
  return true;
}

void WriteSet::truncate(std::size_t size) {
  zoned_ = std::min(zoned_, size);
  while (journal_.size() > size) {
    if (!empty_.empty()) forget_empty(journal_.back());
    if (replaced_.size() == journal_.size()) take_back_last();
    if (displaced_.size() == journal_.size()) {
      slots_[slot_of(journal_.back().key)] = displaced_.back();
      displaced_.pop_back();
    }
    journal_.pop_back();
    ++undone_;
  }
}

std::vector<bool> WriteSet::deciding() const {
  std::vector<bool> decides(journal_.size());
  if (has_ranges_) {
    put_in_order();
    for (const auto& [key, at] : points_) decides[at] = true;
    return decides;
  }
  hash_rest();
  decides.flip();
  for (const std::size_t at : displaced_) {
    if (at != kNone) decides[at] = false;
  }
  return decides;
}

// Ranges go first: a set of a key in one of them came behind it, or is overtaken.
Status WriteSet::fill(Engine& engine, Commit* commit) const {
  if (has_ranges_) {
    put_in_order();
    for (const auto& [from, to] : deleted_) commit->del_range(from, to);
  }
  const std::vector<bool> decides = are_few() ? std::vector<bool>() : deciding();
  for (std::size_t at = 0; at < journal_.size(); ++at) {
    const Write& write = journal_[at];
    if (write.kind == EntryKind::kDeleteRange) continue;
    if (are_few() ? last_about(write.key) != &write : !decides[at]) continue;
    if (write.kind == EntryKind::kDelete) {
      commit->del(write.key);
    } else {
      ASHLAR_TRY(engine.require_format_for(write.key, write.value, write.expires_at_ms));
      ASHLAR_TRY(engine.add_set(write.key, write.value, write.expires_at_ms, commit));
    }
  }
  return {};
}

}  // namespace ashlar
