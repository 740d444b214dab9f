#include "txn/read_set.h"

#include <algorithm>

#include "base/hash.h"
#include "base/key_space.h"
#include "base/mutants.h"
#include "base/try.h"
#include "env/read_ahead.h"
#include "txn/write_set.h"

namespace ashlar {
namespace {

std::string describe_stored_key(std::string_view key) {
  if (is_system_key(key)) return "an index's entry";
  key = user_key(key);
  std::string shown(key.substr(0, kShownKeyBytes));
  if (shown.size() < key.size()) shown += "…";
  return "key '" + shown + "'";
}

Status conflict_at(std::string_view key, const std::string& cause) {
  return {StatusCode::kConflict,
          {},
          cause + "; run the transaction again",
          is_system_key(key) ? std::string() : std::string(user_key(key))};
}

}  // namespace

Status conflict_on(std::string_view key) {
  return conflict_at(key, "another commit changed " + describe_stored_key(key));
}

Status expiry_conflict(std::string_view key) {
  return conflict_at(key, (is_system_key(key) ? "a key" : describe_stored_key(key)) +
                              " expired before the commit");
}

Status check_unchanged(const LatestState& latest, std::string_view key, uint64_t hash,
                       SequenceNumber since) {
  ASHLAR_TRY_ASSIGN(const bool changed, latest.changed(key, hash, since));
  return changed ? conflict_on(key) : Status();
}

Status check_range_unchanged(const LatestState& latest, std::string_view from, std::string_view to,
                             SequenceNumber since, const LatestState::IsIgnored& is_ignored) {
  std::string key;
  ASHLAR_TRY_ASSIGN(const bool changed, latest.changed_within(from, to, since, &key, is_ignored));
  return changed ? conflict_on(key) : Status();
}

Status check_unwritten(const WriteSet& writes, std::string_view key) {
  return writes.find(key) != nullptr || writes.deletes(key) ? conflict_on(key) : Status();
}

Status check_range_unwritten(const WriteSet& writes, std::string_view from, std::string_view to) {
  const std::optional<std::string_view> key = writes.find_written(from, to);
  return key ? conflict_on(*key) : Status();
}

bool ReadRange::is_filtered() const {
  return touched && filter != nullptr && !is_system_key(from);
}

inline bool ReadSet::contains(const Key& key) const {
  return many_keys_ ? many_keys_->contains(key) : std::ranges::find(keys_, key) != keys_.end();
}

bool ReadSet::has_key(std::string_view key) const {
  return contains({hash_key(key), key});
}

void ReadSet::add_key(std::string_view key) {
  const Key sought{hash_key(key), key};
  if (contains(sought)) return;
  if (key_bytes_ > key_limit_) [[unlikely]]
    return widen_to(key);
  if (keys_.empty()) keys_.reserve(kFewKeys / 2);
  keys_.push_back({sought.hash, bytes_.keep(key)});
  key_bytes_ += key.size() + kBytesPerKey;
  if (many_keys_) {
    many_keys_->insert(keys_.back());
  } else if (keys_.size() == kFewKeys) {
    many_keys_ = std::make_unique<KeySet>(keys_.begin(), keys_.end());
  }
}

ReadRange* ReadSet::add_range(std::size_t bound_bytes) {
  key_bytes_ += bound_bytes;
  ReadRange* const range = ranges_.emplace_back(std::make_unique<ReadRange>()).get();
  range->filter = filter_;
  return range;
}

void ReadSet::stop_scans(const ScanStops& stops) {
  for (const auto& range : ranges_) {
    const auto stop = stops.find(range->scan);
    if (stop != stops.end() && !stop->second.narrow(&range->from, &range->to))
      range->touched = false;
  }
}

void ReadSet::widen_to(std::string_view key) {
  ReadRange*& range = is_system_key(key) ? further_system_keys_ : further_user_keys_;
  if (range == nullptr) range = ranges_.emplace_back(std::make_unique<ReadRange>()).get();
  if (!range->touched || key < range->from) range->from = key;
  if (key >= range->to) range->to.assign(key).push_back('\0');
  range->touched = true;
}

KeyRanges ReadSet::joined_ranges(bool includes_filtered) const {
  KeyRanges joined;
  for (const auto& range : ranges_) {
    if (range->touched && (includes_filtered || !range->is_filtered()))
      joined.add(range->from, range->to);
  }
  return joined;
}

Status ReadSet::validate(const LatestState& latest, SequenceNumber since) const {
  if (!latest.has_commits_since(since)) return {};
  ReadAhead ahead(keys_.size(), [&](std::size_t i) {
    static_cast<void>(latest.changed(keys_[i].key, keys_[i].hash, since).ok());
  });
  for (const Key& read : keys_) {
    ahead.next();
    ASHLAR_TRY(check_unchanged(latest, read.key, read.hash, since));
  }
  if (ASHLAR_MUTANT("ranges-not-validated")) return {};
  // Who takes one entry after the other out of a queue has read its beginning each time.
  for (const auto& [from, to] : joined_ranges(false)) {
    ASHLAR_TRY(check_range_unchanged(latest, from, to, since));
  }
  return {};
}

Status ReadSet::validate_filtered(const LatestState& latest, SequenceNumber since,
                                  const PassesFilter& passes) const {
  if (!latest.has_commits_since(since) || ASHLAR_MUTANT("ranges-not-validated")) return {};
  for (const auto& range : ranges_) {
    if (!range->is_filtered()) continue;
    const auto is_ignored = [&](std::string_view key) { return !passes(*range->filter, key); };
    ASHLAR_TRY(check_range_unchanged(latest, range->from, range->to, since, is_ignored));
  }
  return {};
}

Status ReadSet::validate(const WriteSet& writes, const PassesFilter& passes) const {
  for (const Key& read : keys_) ASHLAR_TRY(check_unwritten(writes, read.key));
  for (const auto& [from, to] : joined_ranges(false))
    ASHLAR_TRY(check_range_unwritten(writes, from, to));
  for (const auto& range : ranges_) {
    if (!range->is_filtered()) continue;
    for (const WriteSet::Write& write : writes.journal()) {
      if (!before_end(write.key, range->to)) continue;
      const bool is_changed = write.kind == EntryKind::kDeleteRange
                                  ? before_end(range->from, write.value)
                                  : write.key >= range->from && passes(*range->filter, write.key);
      if (is_changed) return conflict_on(write.key);
    }
  }
  return {};
}

}  // namespace ashlar
