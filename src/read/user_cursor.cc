#include "read/user_cursor.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

#include "base/immediate.h"
#include "base/job_keys.h"
#include "base/key_prefix.h"
#include "base/limits.h"
#include "read/settled_count.h"
#include "read/whole_string.h"

namespace ashlar {
namespace {

// Versions of one key that are stepped over before seeking past the rest of them.
constexpr int kStepsBeforeSeek = 8;
// The same backward, where it takes two seeks.
constexpr int kStepsBeforeSeekBackward = 32;

// Scans of collections mostly run beside their writers, which soon undo the gain of a compaction.
constexpr uint64_t kCollectionSwitchDiscount = 16;

// Turns *entry, the head of a chunked string, into its value in *buffer, unless that is null.
[[gnu::noinline]] Status show_whole_string(const ReadView& view, SequenceNumber visible,
                                           Entry* entry, uint64_t* expiry, std::string* buffer) {
  *expiry = deadline_of(*expiry);
  if (buffer != nullptr) ASHLAR_TRY(read_whole_string(view, visible, entry->value, buffer));
  entry->value = buffer != nullptr ? *buffer : std::string_view();
  return {};
}

}  // namespace

UserCursor::UserCursor(const ReadView& view, SequenceNumber visible, uint64_t now_ms,
                       const CursorBoundsView& bounds, SourcePool* pool,
                       const ScanListener& listener, EmptyStretches* empty,
                       const ExpiryClock* clock, bool may_have_heads, Status refusal)
    : status_(refusal.ok() ? view.check_order(!bounds.reverse) : std::move(refusal)),
      pool_(*pool),
      sources_(status_.ok() ? pool->take(view, visible, bounds.reverse)
                            : std::make_unique<RangeSources>(view.shared_from_this())),
      view_(sources_->view()),
      values_(sources_->values()),
      entries_(sources_->entries()),
      walk_(sources_->walk()),
      visible_(visible),
      now_ms_(now_ms),
      clock_(clock),
      reverse_(bounds.reverse),
      limit_(bounds.limit),
      expected_(bounds.expected),
      skips_jobs_(bounds.skips_jobs),
      user_keys_(bounds.user_keys),
      keys_only_(bounds.keys_only),
      shows_heads_(bounds.heads),
      deleted_(view_),
      listener_(listener),
      empty_(empty),
      left_(bounds.limit),
      may_have_heads_(may_have_heads) {
  if (!status_.ok()) return;
  values_.leave_out(bounds.keys_only);
  // What ends below the system keys is stored as it is.
  if (user_keys_ && (bounds.to.empty() || bounds.to > kSystemKeysBegin)) {
    start_in_user_keys(bounds.from, bounds.to);
  } else {
    start(bounds.from, bounds.to);
  }
}

void UserCursor::start_in_user_keys(std::string_view from, std::string_view to) {
  if (!reverse_ && from < kSystemKeysBegin) {
    rest_.emplace();
    rest_->from.assign(kSystemKeysEnd);
    if (!to.empty()) rest_->to.assign(StoredKey(to).view());
    return start(from, kSystemKeysBegin);
  }
  StoredRanges ranges = stored_ranges(from, to);
  if (ranges.has_below) rest_ = std::move(ranges.below);
  start(ranges.behind.from, ranges.behind.to);
}

UserCursor::~UserCursor() {
  const std::size_t runs = view_.version->runs.size();
  if (current_ != nullptr) entries_.skip_within_stretch(current_);
  if (walks_) end_walk();
  uint64_t switches = entries_.switches() + walk_switches_;
  if (switches > 0 && is_server_key(far_bound_)) switches /= kCollectionSwitchDiscount;
  if (listener_ && (dead_ > 0 || runs > 1 || switches > 0)) {
    listener_({dead_, passed_, limit_ - left_, runs, switches});
  }
  pool_.put(std::move(sources_));
}

void UserCursor::set_aside_jobs(std::string_view* from, std::string_view* to) {
  const bool has_below = *from<kJobKeyPrefix, has_above = *to> kJobKeysEnd;
  if (has_below && has_above) {
    beyond_jobs_.emplace(std::string(reverse_ ? *from : kJobKeysEnd),
                         std::string(reverse_ ? kJobKeyPrefix : *to));
  }
  if (has_above && (reverse_ || !has_below)) {
    *from = kJobKeysEnd;
  } else {
    *to = kJobKeyPrefix;
  }
}

void UserCursor::start(std::string_view from, std::string_view to) {
  if (skips_jobs_ && crosses_job_keys(from, to)) set_aside_jobs(&from, &to);
  escape_bytes_ = user_keys_ && from >= kSystemKeysEnd ? 1 : 0;
  far_bound_ = reverse_ ? from : to;
  far_prefix_ = !reverse_ && to.empty() ? UINT64_MAX : order_prefix64(far_bound_);
  const bool empty = !to.empty() && from >= to;
  if (empty || left_ == 0) return;
  values_.expect(left_ == UINT64_MAX ? 0 : left_, reverse_);
  if (reverse_) return start_backward(from, to);
  std::string behind;
  if (may_know_stretches() && empty_->pass(from, {visible_, now_ms_}, &behind)) {
    from = behind;
    if (!to.empty() && from >= to) return finish({});
  }
  if (start_walk(from)) return;
  const uint64_t dead = dead_;
  merge_from(from);
  if (dead_ - dead >= kLeastEmpty) end_first_run(from, to);
}

// Only sources that are kept learn when walks don't pay; and a walk asks for all values ahead.
bool UserCursor::start_walk(std::string_view from) {
  if (keys_only_ || !sources_->reusable() || !deleted_.empty() || escape_bytes_ != 0) return false;
  walks_ = true;
  return follow_walk(walk_.begin({from, far_bound_, left_, visible_, now_ms_, clock_}, &entry_));
}

inline bool UserCursor::follow_walk(SettledWalk::Outcome outcome) {
  if (outcome == SettledWalk::Outcome::kShown) [[likely]] {
    expires_at_ms_ = walk_.expires_at_ms();
    valid_ = true;
    return true;
  }
  end_walk();
  if (outcome == SettledWalk::Outcome::kGivenUp) return false;
  finish(walk_.status());
  return true;
}

void UserCursor::end_walk() {
  walks_ = false;
  dead_ += walk_.dead();
  walk_switches_ += walk_.switches();
}

void UserCursor::merge_from(std::string_view from) {
  entries_.expect(std::min(left_, expected_));
  entries_.seek(from, kMaximumSequence);
  look();
  find_forward();
}

void UserCursor::start_backward(std::string_view from, std::string_view to) {
  std::string before;
  if (may_know_stretches() && !to.empty() && empty_->pass_back(to, {visible_, now_ms_}, &before)) {
    to = before;
    if (from >= to) return finish({});
  }
  entries_.expect(std::min(left_, expected_));
  if (to.empty()) {
    entries_.seek_last();
  } else {
    entries_.seek_before(to);
  }
  const uint64_t dead = dead_;
  find_backward();
  if (dead_ - dead >= kLeastEmpty) end_first_run(from, to);
}

void UserCursor::end_first_run(std::string_view from, std::string_view to) {
  if (empty_ != nullptr) note_empty(from, to);
  forget_run();
}

void UserCursor::note_empty(std::string_view from, std::string_view to) {
  if (!status_.ok() || has_skipped_head_) return;
  // What is shown may lie on the other side of the system keys, and with that outside of the
  // range's first part.
  const std::string_view shown = current_ != nullptr ? current_->key : key_;
  const bool is_within = valid_ && shown >= from && before_end(shown, to);
  const std::string behind_shown = std::string(shown) + '\0';
  if (is_within && reverse_) from = behind_shown;
  if (is_within && !reverse_) to = shown;
  if (from < to) empty_->found_empty(from, to, {visible_, now_ms_});
}

void UserCursor::next() {
  if (--left_ == 0) [[unlikely]] {
    valid_ = false;
  } else if (walks_) {
    if (!walk_.step(&entry_)) find_next();
  } else if (current_ < plain_last_ || (stretch_is_live_ && current_ + 1 != stretch_end_ &&
                                        plainly_differ(current_->key, current_[1].key)))
      [[likely]] {
    ++current_;
    show_key(current_->key);
    entry_.value = current_->value;
  } else {
    find_next();
  }
}

[[gnu::flatten]] void UserCursor::show_next_live() {
  ++current_;
  show_key(current_->key);
  show_value();
}

void UserCursor::find_next() {
  try {
    if (current_ < live_last_) return show_next_live();
    if (walks_) {
      if (!follow_walk(walk_.find_next(&entry_))) merge_from(walk_.rest());
    } else if (reverse_) {
      find_backward();
    } else {
      skip_key();
      find_forward();
    }
    if (!run_begin_.empty()) [[unlikely]]
      end_run();
  } catch (const std::bad_alloc&) {
    // Halfway through a step, iterators are of no use to this range or another.
    valid_ = false;
    sources_->give_up();
    throw;
  }
}

uint64_t UserCursor::leap(uint64_t most, uint64_t* first_deadline_ms) {
  if (reverse_ || escape_bytes_ != 0 || (next_leap_ && before_end(entry_.key, *next_leap_)))
    return 0;
  Result<SettledCount> counted = count_settled(
      view_, {visible_, now_ms_, clock_, shows_heads_, may_have_heads_}, entry_.key, far_bound_);
  if (!counted.ok()) {
    next_leap_.emplace();  // the cause may lie outside the range, where a walk does not go
    return 0;
  }
  if (counted->keys == 0 || counted->keys > std::min(most, left_ - 1)) {
    next_leap_ = std::move(counted->end);
    return 0;
  }
  if (first_deadline_ms != nullptr)
    *first_deadline_ms = std::min(*first_deadline_ms, counted->first_deadline_ms);
  left_ -= counted->keys;
  if (walks_) end_walk();
  try {
    merge_from(counted->end);
  } catch (const std::bad_alloc&) {
    valid_ = false;
    sources_->give_up();
    throw;
  }
  forget_run();
  return counted->keys;
}

bool UserCursor::may_go_on(uint64_t step) {
  Status status = immediate::check_step(step);
  if (status.ok()) return true;
  finish(std::move(status));
  return false;
}

void UserCursor::follow_run(std::string_view begin, bool is_known) {
  if (run_begin_.empty()) run_begin_ = std::string(begin);
  run_is_long_ = run_is_long_ || dead_in_a_row_ >= kPatience;
  if (is_known) {
    dead_in_a_row_ = 0;
  } else {
    --asks_left_;
  }
}

void UserCursor::end_run() {
  if (run_is_long_ && !std::exchange(has_noted_run_, true)) {
    reverse_ ? note_empty(far_bound_, run_begin_) : note_empty(run_begin_, far_bound_);
  }
  forget_run();
}

void UserCursor::step() {
  if (current_ + 1 != stretch_end_) [[likely]] {
    ++current_;
    return;
  }
  entries_.skip_within_stretch(current_);
  entries_.next();
  look();
}

void UserCursor::look() {
  if (!entries_.valid()) {
    current_ = nullptr;
    return;
  }
  current_ = &entries_.entry();
  stretch_end_ = entries_.stretch_end();
  const bool is_live = entries_.stretch_is_lasting(visible_) && in_bounds(stretch_end_[-1].key) &&
                       deleted_.spare(current_->key, stretch_end_[-1].key);
  const bool all_are_shown = is_live && entries_.stretch_is_distinct();
  stretch_is_live_ = enter_stretch(all_are_shown ? stretch_end_ - 1 : nullptr) && is_live;
}

bool UserCursor::enter_stretch(const EntryView* last) {
  // Memtables have large values themselves; the first entry's tells whether to expect any.
  const bool is_plain = entries_.stretch_is_plain() && current_->value.size() < kLargeValueBytes;
  plain_last_ = is_plain ? last : nullptr;
  live_last_ = last;
  asked_ = is_plain ? stretch_end_ : current_;
  return is_plain;
}

void UserCursor::prefetch_values() {
  const auto ahead = static_cast<std::ptrdiff_t>(std::min(left_, kValuesAhead));
  const EntryView* const end = current_ + std::min(ahead, stretch_end_ - current_);
  for (asked_ = std::max(asked_, current_); asked_ < end; ++asked_) {
    if (!values_.prefetch(*asked_)) [[unlikely]]
      return read_values_ahead();
  }
}

[[gnu::noinline]] void UserCursor::read_values_ahead() {
  // Who has set no limit may end at any entry: he is taken to want as many again as he had.
  const uint64_t likely = limit_ == UINT64_MAX ? std::max(limit_ - left_, kValuesAhead) : left_;
  const EntryView* end = current_ + std::min<uint64_t>(likely, stretch_end_ - current_);
  const EntryView* const first = std::exchange(asked_, end);
  while (end > first && !in_bounds(end[-1].key)) --end;
  if (end > current_ + 1) values_.read_ahead({first, end});
}

void UserCursor::skip_key() {
  const std::string_view key = current_->key;
  // Within the stretch the key stays where it is, and need not be copied.
  while (current_ + 1 != stretch_end_) {
    ++current_;
    if (!same_key(current_->key, key)) return;
  }
  step();
  if (current_ != nullptr && same_key(current_->key, key)) skip_older(key);
}

// Deleted or expired: so are all its older versions.
void UserCursor::pass_dead_key() {
  ++dead_;
  ++dead_in_a_row_;
  if (may_be_in_stretch() && pass_stretch()) return;
  if (may_be_in_deleted_range() && pass_deleted_range()) return;
  if (dead_in_a_row_ < (trusted_runs_ > 0 ? patience_ : 2 * patience_)) return skip_key();
  entries_.skip_within_stretch(current_);
  learn_from_asking(entries_.pass_dead(visible_, looked_at_, &passed_));
  dead_in_a_row_ = 0;
  look();
}

bool UserCursor::pass_deleted_range() {
  const DeletedRanges::Deletion deletion = deleted_.covering(current_->key, visible_);
  if (deletion.sequence <= current_->sequence) return false;
  entries_.skip_within_stretch(current_);
  if (!entries_.pass_older(deletion.sequence, deletion.to)) return false;
  look();
  return true;
}

void UserCursor::learn_from_asking(bool passed) {
  const bool looks_further = passed && !immediate::is_active();
  looked_at_ = looks_further ? std::min(2 * looked_at_, kMostLookedAt) : kFirstLookedAt;
  if (!passed) {
    patience_ *= 2;
    trusted_runs_ = 0;
  } else if (trusted_runs_ > 0) {
    --trusted_runs_;
  } else {
    patience_ = std::max(patience_ / 2, kPatience);
    trusted_runs_ = kTrustedRuns;
  }
}

bool UserCursor::pass_stretch() {
  std::string behind;
  const bool is_known = empty_->pass(current_->key, {visible_, now_ms_}, &behind);
  follow_run(is_known ? behind : current_->key, is_known);
  if (!is_known) return false;
  entries_.seek(behind, kMaximumSequence);
  look();
  return true;
}

void UserCursor::pass_dead_key_backward() {
  ++dead_;
  ++dead_in_a_row_;
  if (may_be_in_stretch()) {
    std::string before;
    const bool is_known = empty_->pass_back(key_, {visible_, now_ms_}, &before);
    follow_run(is_known ? before : key_, is_known);
    if (is_known) return entries_.seek_before(before);
  }
  if (may_be_in_deleted_range() && entries_.valid()) {
    const DeletedRanges::Deletion deletion = deleted_.covering(key_, visible_);
    if (deletion.sequence > 0) entries_.pass_older_back(deletion.sequence, deletion.from, key_);
  }
}

void UserCursor::skip_older(std::string_view key) {
  key_.assign(key);
  for (int steps = 0; current_ != nullptr && current_->key == key_; ++steps) {
    if (steps < kStepsBeforeSeek) {
      step();
    } else {
      key_.push_back('\0');
      entries_.seek(key_, kMaximumSequence);
      look();
      return;
    }
  }
}

bool UserCursor::is_range_deleted(const EntryView& entry) const {
  return !deleted_.are_known_to_spare(entry.key) &&
         deleted_.covering(entry.key, visible_).sequence > entry.sequence;
}

// From current_ on, which may be any version of a key not shown yet.
void UserCursor::find_forward() {
  for (uint64_t steps = 0; current_ != nullptr; ++steps) {
    if (stretch_is_live_) return show();
    if (!in_bounds(current_->key)) return finish({});
    if (current_->sequence > visible_) {
      step();
    } else if (is_live(*current_)) {
      if (!skips_head(current_->expires_at_ms)) return show();
      if (!current_->value_is_pointer &&
          is_chunked_head(current_->value, current_->expires_at_ms)) {
        show();
        Status shown = show_whole_string(view_, visible_, &entry_, &expires_at_ms_,
                                         keys_only_ ? nullptr : &value_buffer_);
        return shown.ok() ? void() : finish(std::move(shown));
      }
      skip_key();
    } else {
      pass_dead_key();
    }
    if (!may_go_on(steps)) return;
  }
  finish(entries_.status());
}

// Where keys with one version each lie side by side, next() goes from one to the next. The last of
// them may have newer versions behind the stretch.
bool UserCursor::enter_stretch_backward() {
  const EntryView* const first = &entries_.entry();
  const EntryView* const end = entries_.stretch_end();
  const bool all_are_shown = end - first > 1 && entries_.stretch_is_distinct() &&
                             entries_.stretch_is_lasting(visible_) && in_bounds(end[-1].key) &&
                             deleted_.spare(end[-1].key, first->key);
  if (!all_are_shown) return false;
  current_ = first;
  stretch_end_ = end;
  enter_stretch(end - 2);
  show();
  return true;
}

// Backwards the versions of a key come oldest first: the last one that is visible counts.
bool UserCursor::pass_versions_backward() {
  bool found = false;
  for (int steps = 0; entries_.valid() && entries_.entry().key == key_; ++steps) {
    if (steps == kStepsBeforeSeekBackward) {
      entries_.seek(key_, visible_);
      found = entries_.valid() && entries_.entry().key == key_ && keep(entries_.entry());
      entries_.seek_before(key_);
      break;
    }
    if (entries_.entry().sequence <= visible_) found = keep(entries_.entry());
    entries_.previous();
  }
  return found;
}

bool UserCursor::keep(const EntryView& entry) {
  if (!is_live(entry)) return false;
  value_buffer_.assign(entry.value);
  expires_at_ms_ = entry.expires_at_ms;
  backward_is_pointer_ = entry.value_is_pointer;
  return true;
}

void UserCursor::find_backward() {
  if (current_ != nullptr) {
    entries_.skip_within_stretch(std::exchange(current_, nullptr));
    plain_last_ = live_last_ = nullptr;
    entries_.previous();
  }
  for (uint64_t steps = 0; entries_.valid(); ++steps) {
    if (!in_bounds(entries_.entry().key)) return finish({});
    if (enter_stretch_backward() || !may_go_on(steps)) return;
    key_.assign(entries_.entry().key);
    const bool found = pass_versions_backward();
    if (!entries_.valid() && !entries_.status().ok()) return finish(entries_.status());
    if (!found) {
      pass_dead_key_backward();
      continue;
    }
    entry_.value = value_buffer_;
    if (skips_head(expires_at_ms_)) {
      if (backward_is_pointer_ || !is_chunked_head(value_buffer_, expires_at_ms_)) continue;
      Status shown = show_whole_string(view_, visible_, &entry_, &expires_at_ms_,
                                       keys_only_ ? nullptr : &value_buffer_);
      if (!shown.ok()) return finish(std::move(shown));
    }
    dead_in_a_row_ = 0;
    if (backward_is_pointer_) {
      Status pointed = values_.find(key_, value_buffer_, &entry_.value);
      if (!pointed.ok()) return finish(std::move(pointed));
    }
    entry_.key = std::string_view(key_).substr(escape_bytes_);
    valid_ = true;
    return;
  }
  finish(entries_.status());
}

void UserCursor::show() {
  if (dead_in_a_row_ >= patience_) patience_ *= 2;  // asking would have spared little
  dead_in_a_row_ = 0;
  looked_at_ = kFirstLookedAt;
  show_key(current_->key);
  expires_at_ms_ = current_->expires_at_ms;
  valid_ = true;
  show_value();
}

void UserCursor::show_value() {
  const EntryView& entry = *current_;
  entry_.value = entry.value;
  if (asked_ < stretch_end_) prefetch_values();
  if (!entry.value_is_pointer) return;
  Status found = values_.find(entry.key, entry.value, &entry_.value);
  if (!found.ok()) finish(std::move(found));
}

void UserCursor::finish(Status status) {
  valid_ = false;
  status_ = std::move(status);
  std::optional<StoredRange>& next = beyond_jobs_ ? beyond_jobs_ : rest_;
  if (!status_.ok() || !next) return;
  forget_run();  // between the two parts are other keys
  const StoredRange rest = std::move(*next);
  if (beyond_jobs_) {
    // That part may be walked, so the sources are left as they would be for another cursor.
    if (current_ != nullptr) entries_.skip_within_stretch(current_);
    current_ = plain_last_ = live_last_ = nullptr;
    walk_switches_ += entries_.switches();
    entries_.renew(visible_);
  }
  next.reset();
  start(rest.from, rest.to);
}

}  // namespace ashlar
