#include "read/settled_walk.h"

#include <utility>

#include "base/head_mark.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "base/prefetch.h"
#include "compaction/joint_seek.h"

namespace ashlar {
namespace {

// More of them are better taken in batches, or passed by what is known of dead keys.
constexpr uint64_t kMostNewerInARow = 6;
// A walk that is given up has sought in vain. That happens to one in so many ranges at most, but
// for the first few.
constexpr uint32_t kRangesPerFailure = 32;
constexpr uint32_t kMostDebt = 4 * kRangesPerFailure;
// One that has come by so many leaves and newer entries has paid for that.
constexpr uint64_t kLooksThatPay = 32;
// Entries of each memtable and newer level that are asked for at once.
constexpr uint64_t kExpectedNewer = 3;

}  // namespace

SettledWalk::Outcome SettledWalk::begin(const Wanted& wanted, Entry* entry) {
  wanted_ = wanted;
  dead_ = switches_ = newer_in_a_row_ = looks_ = 0;
  is_behind_first_newer_ = false;
  if (debt_ > 0) --debt_;
  const bool may_begin = debt_ < kMostDebt && version_.level_count() > 0 &&
                         merged_.child_count() <= kMostNewer + 1 &&
                         version_.largest_sequence() <= wanted.visible;
  if (!may_begin || !open_settled(wanted.from) || !seek(wanted.from)) return Outcome::kGivenUp;
  for (Newer& newer : newer_) {
    if (!note_entry(&newer)) return Outcome::kEnded;
  }
  choose_first_newer();
  entry->key = {};
  const Outcome outcome = find_next(entry);
  // A table that is out of order may lead anywhere: merging tells of that.
  const bool is_astray = outcome == Outcome::kShown && compare_keys(entry->key, wanted.from) < 0;
  if (!is_astray && outcome != Outcome::kGivenUp) return outcome;
  dead_ = switches_ = 0;
  return Outcome::kGivenUp;
}

bool SettledWalk::open_settled(std::string_view key) {
  const Level& oldest = version_.oldest_level();
  table_ = oldest.table_of(key);
  const StoredTable& table = *oldest.tables()[table_];
  const bool is_last = table_ + 1 == oldest.tables().size();
  if (is_last && compare_keys(key, table.summary.largest_key) > 0) return false;
  return settled_.open(*table.reader, wanted_.limit);
}

bool SettledWalk::seek(std::string_view key) {
  newer_ = std::span(places_).first(merged_.child_count() - 1);
  for (std::size_t i = 0; i < newer_.size(); ++i) {
    newer_[i] = {.child = &merged_.child(i)};
    newer_[i].child->expect(kExpectedNewer);
  }
  for (int step = 0;; ++step) {
    if (step <= TableCursor::kLastSeekStep && !settled_.seek_step(step, key)) return false;
    const bool have_arrived = seek_step_in_all(newer_, step, key, kMaximumSequence);
    if (have_arrived && step >= TableCursor::kLastSeekStep) return true;
  }
}

inline bool SettledWalk::note_entry(Newer* newer) {
  if (newer->child->valid()) [[likely]] {
    newer->entry = &newer->child->entry();
    prefetch_if_long(newer->entry->value);
    return true;
  }
  newer->entry = nullptr;
  status_ = newer->child->status();
  return status_.ok();
}

// [VER-1] The newer ones come first.
inline void SettledWalk::choose_first_newer() {
  Newer* first = nullptr;
  for (Newer& newer : newer_) {
    if (newer.entry == nullptr) continue;
    if (first == nullptr || compare_keys(newer.entry->key, first->entry->key) < 0) first = &newer;
  }
  first_newer_ = first;
}

inline bool SettledWalk::pass_key(Newer* newer) {
  ++switches_;
  while (true) {
    const std::string_view key = newer->entry->key;
    newer->child->next();
    if (!note_entry(newer)) return false;
    if (newer->entry == nullptr || !same_key(newer->entry->key, key)) return true;
  }
}

inline bool SettledWalk::pass_first_newer() {
  for (Newer* older = first_newer_ + 1; older != newer_.data() + newer_.size(); ++older) {
    const bool has_it =
        older->entry != nullptr && same_key(older->entry->key, first_newer_->entry->key);
    if (has_it && !pass_key(older)) return false;
  }
  if (!pass_key(first_newer_)) return false;
  choose_first_newer();
  return true;
}

inline bool SettledWalk::look_at_settled(Entry* settled) {
  ++looks_;
  if (settled_.look(settled)) [[likely]]
    return true;
  const auto& tables = version_.oldest_level().tables();
  return settled_.is_at_end() && ++table_ < tables.size() &&
         settled_.open(*tables[table_]->reader, wanted_.limit) && settled_.look(settled);
}

SettledWalk::Outcome SettledWalk::find_next(Entry* entry) {
  while (true) {
    if (!look_at_settled(entry)) return give_up_behind(entry->key);
    if (std::exchange(is_behind_first_newer_, false) && !pass_first_newer()) return Outcome::kEnded;
    const EntryView* const newer = first_newer_ != nullptr ? first_newer_->entry : nullptr;
    const bool newer_counts =
        newer != nullptr && (wanted_.to.empty() || compare_keys(newer->key, wanted_.to) < 0);
    const std::string_view end = newer_counts ? newer->key : wanted_.to;
    const int order = end.empty() ? -1 : compare_keys(entry->key, end);
    if (order < 0) {
      settled_.pass();
      settled_.allow_before(end);
      newer_in_a_row_ = 0;
      expires_at_ms_ = 0;
      return Outcome::kShown;
    }
    if (!newer_counts) return Outcome::kEnded;
    if (++newer_in_a_row_ > kMostNewerInARow || newer->value_is_pointer ||
        marks_head(newer->expires_at_ms)) {
      return give_up_at(newer->key);
    }
    if (order == 0) settled_.pass();
    ++switches_;
    is_behind_first_newer_ = true;
    entry->key = newer->key;
    entry->value = newer->value;
    expires_at_ms_ = newer->expires_at_ms;
    if (newer->is_live(wanted_.now_ms)) return Outcome::kShown;
    if (wanted_.clock != nullptr) wanted_.clock->note_expired(newer->expires_at_ms);
    ++dead_;
  }
}

SettledWalk::Outcome SettledWalk::give_up_at(std::string_view key) {
  if (looks_ < kLooksThatPay) debt_ += kRangesPerFailure;
  rest_.assign(key);
  return Outcome::kGivenUp;
}

SettledWalk::Outcome SettledWalk::give_up_behind(std::string_view key) {
  give_up_at(key);
  rest_.push_back('\0');
  return Outcome::kGivenUp;
}

}  // namespace ashlar
