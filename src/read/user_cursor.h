// What a range looks at: live entries, newest version of each, at one moment.
#pragma once

#include <bit>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/range.h"
#include "base/coding.h"
#include "base/head_mark.h"
#include "base/key_space.h"
#include "base/recycled.h"
#include "read/deleted_ranges.h"
#include "read/empty_stretches.h"
#include "read/expiry_clock.h"
#include "read/leaping_cursor.h"
#include "read/range_sources.h"

namespace ashlar {

// What lies between two keys that somebody else holds, and how to read it.
struct CursorBoundsView {
  std::string_view from{};  // inclusive
  std::string_view to{};    // exclusive; empty: no end
  bool reverse = false;
  uint64_t limit = UINT64_MAX;
  // `from` and `to` are users' keys, and the cursor shows users' keys; if not, stored keys, system
  // keys among them (base/key_space.h).
  bool user_keys = false;
  // Large values, which may be on the disk, are left out: nobody will look at values.
  bool keys_only = false;
  // The heads of collections are shown too (base/head_mark.h).
  bool heads = false;
  // How many entries the caller is likely to read. It only sizes the first batches.
  uint64_t expected = UINT64_MAX;
  // With `user_keys`: see base/job_keys.h.
  bool skips_jobs = false;
};

// The same, with the keys.
struct CursorBounds {
  operator CursorBoundsView() const {  // NOLINT(google-explicit-constructor)
    return {from, to, reverse, limit, user_keys, keys_only, heads, expected, skips_jobs};
  }

  std::string from{};
  std::string to{};
  bool reverse = false;
  uint64_t limit = UINT64_MAX;
  bool user_keys = false;
  bool keys_only = false;
  bool heads = false;
  uint64_t expected = UINT64_MAX;
  uint64_t scan = 0;  // if not 0, a ScanStop can later narrow what a transaction has read
  bool skips_jobs = false;
};

// Ownership: holds its sources, and with them every memtable and file that it reads.
// Threads:   one at a time.
class UserCursor final : public LeapingCursor, public Recycled<UserCursor> {
 public:
  struct Report {
    uint64_t dead;      // keys passed that were deleted or expired
    uint64_t passed;    // others, several at a time
    uint64_t shown;     // keys
    std::size_t runs;   // that were looked at beside the partitions
    uint64_t switches;  // between memtables, runs and partitions, from entry to entry
  };
  // Told when a cursor ends that met any of these, or more than one run.
  using ScanListener = std::function<void(const Report& report)>;

  // `view` is to be held until the call returns, and the bounds' keys as long; `pool`, `listener`,
  // `empty` and `clock` must outlive the cursor. `visible`: the sequence to read at. `now_ms`: the
  // time by which entries are expired; `clock` is told of those. Without `may_have_heads`, no
  // table of the view has the head of a collection. With a `refusal`, the cursor has failed.
  UserCursor(const ReadView& view, SequenceNumber visible, uint64_t now_ms,
             const CursorBoundsView& bounds, SourcePool* pool, const ScanListener& listener,
             EmptyStretches* empty, const ExpiryClock* clock = nullptr, bool may_have_heads = true,
             Status refusal = {});
  ~UserCursor() override;

  void next() override;
  const Status& status() const override { return status_; }
  uint64_t leap(uint64_t most) override { return leap(most, nullptr); }
  // Lowers *first_deadline_ms, unless that is null, to the deadlines of the entries passed.
  uint64_t leap(uint64_t most, uint64_t* first_deadline_ms);

  // Of the current entry; that of a head has its mark.
  uint64_t expires_at_ms() const { return expires_at_ms_; }
  // Whether it has left out a head. Other cursors may show that, so the keys that this one has
  // passed must not be remembered as empty.
  bool has_skipped_head() const { return has_skipped_head_; }

 private:
  // Looking for what is live further on costs about as much as passing so many keys.
  static constexpr uint64_t kPatience = 32;
  // How many runs of dead keys are taken to be as long as one that was.
  static constexpr uint64_t kTrustedRuns = 15;
  // So many of them, where a range begins, are worth remembering; further on, kPatience.
  static constexpr uint64_t kLeastEmpty = 8;
  static constexpr uint64_t kFirstLookedAt = 1024;
  static constexpr uint64_t kMostLookedAt = 1 << 20;
  // Entries whose large values have been asked for when one is shown, that one among them. With
  // more the requests hold up each other.
  static constexpr uint64_t kValuesAhead = 3;

  // Starts in those stored keys of a range of users' keys that come first, and sets aside what lies
  // on the other side of the system keys.
  void start_in_user_keys(std::string_view from, std::string_view to);
  void start(std::string_view from, std::string_view to);
  // Narrows a range that crosses the job keys to its first part, and notes where the other ends.
  void set_aside_jobs(std::string_view* from, std::string_view* to);
  // False if the range has to be merged.
  bool start_walk(std::string_view from);
  // Takes over what the walk has come to; false if it has given up.
  bool follow_walk(SettledWalk::Outcome outcome);
  void end_walk();
  void merge_from(std::string_view from);
  void start_backward(std::string_view from, std::string_view to);
  bool may_know_stretches() const { return empty_ != nullptr && empty_->has_any(); }
  // Tells of the dead keys, kLeastEmpty or more, that [from, to) begins with.
  void end_first_run(std::string_view from, std::string_view to);
  // Tells of the stretch between where [from, to) begins, in the cursor's direction, and what is
  // shown.
  void note_empty(std::string_view from, std::string_view to);
  // Forward; the key of the version before current_ stays readable.
  void step();
  // Makes the entry under entries_ the current one.
  void look();
  // Of the stretch from current_ to stretch_end_, all of which up to `last`, if that is not null,
  // is to be shown. False if it may have large values.
  bool enter_stretch(const EntryView* last);
  // To what next() shows, from any place.
  [[gnu::noinline]] void find_next();
  void find_forward();
  // For a step that has shown nothing. False if run_immediately() has ended the range.
  bool may_go_on(uint64_t step);
  void find_backward();
  bool enter_stretch_backward();
  // Moves in front of key_, of which entries_ is at the oldest version, and keeps the one that is
  // visible; false if that is not live.
  bool pass_versions_backward();
  // Copies what is to be shown of a version; false if it is not live.
  bool keep(const EntryView& entry);
  bool in_bounds(std::string_view key) const {
    const uint64_t prefix = order_prefix64(key);
    if (prefix != far_prefix_) return (prefix < far_prefix_) != reverse_;
    return reverse_ ? key >= far_bound_ : before_end(key, far_bound_);
  }
  // Whether the version is what a reader sees of its key, and not deleted or expired.
  bool is_live(const EntryView& entry) const {
    if (entry.is_live(now_ms_)) return deleted_.empty() || !is_range_deleted(entry);
    if (clock_ != nullptr) clock_->note_expired(entry.expires_at_ms);
    return false;
  }
  bool is_range_deleted(const EntryView& entry) const;
  // Whether a live entry with this expiry field is a head that is left out; records it if so.
  bool skips_head(uint64_t expiry) {
    if (!marks_head(expiry) || shows_heads_) return false;
    has_skipped_head_ = true;
    dead_in_a_row_ = 0;
    return true;
  }
  // Counts the key of the current entry, which is not shown, and moves to another one.
  void pass_dead_key();
  // Backward: the same for key_, of which entries_ has passed all versions.
  void pass_dead_key_backward();
  // `passed`: whether asking where something is live led any further.
  void learn_from_asking(bool passed);
  // Seeks behind the stretch that the current entry lies in; false if none is known.
  bool pass_stretch();
  // Whether so many keys were passed in a row that a stretch may be known to go on here.
  bool may_be_in_stretch() const {
    return dead_in_a_row_ >= kLeastEmpty && std::has_single_bit(dead_in_a_row_) && asks_left_ > 0 &&
           empty_ != nullptr;
  }
  // Whether so many keys were passed in a row that a deletion of all of them is looked for.
  bool may_be_in_deleted_range() const {
    return dead_in_a_row_ >= kLeastEmpty && std::has_single_bit(dead_in_a_row_) &&
           !deleted_.empty();
  }
  // Seeks behind the range that was deleted with the current key, in what is older than that; false
  // if there is none.
  bool pass_deleted_range();
  // A run of dead keys goes on, all of them behind `begin` in the cursor's direction. `is_known`:
  // whether a known stretch ends there.
  void follow_run(std::string_view begin, bool is_known);
  // Tells of the run, if it was long, now that something is shown behind it.
  void end_run();
  void forget_run() {
    run_begin_.clear();
    run_is_long_ = false;
  }
  // Moves from an entry to the first one of another key.
  void skip_key();
  // From the second entry of `key` on to that of another key.
  void skip_older(std::string_view key);
  // The current entry.
  void show();
  // Of the current entry, wherever it lies; an error ends the range.
  void show_value();
  // The entry behind the current one, up to live_last_.
  void show_next_live();
  // Asks for the large values from the current entry on that nobody has asked for.
  void prefetch_values();
  // The same from asked_ on, whose value is not in memory, for all that are likely to be shown.
  void read_values_ahead();
  // The view is copied as a whole where it can be: whoever reads entry(), mostly at once, may load
  // it as a whole, and would wait for two halves to reach the cache.
  void show_key(const std::string_view& key) {
    entry_.key = key;
    if (escape_bytes_ != 0) [[unlikely]]
      entry_.key.remove_prefix(escape_bytes_);
  }
  [[gnu::noinline]] void finish(Status status);

  Status status_;
  SourcePool& pool_;
  std::unique_ptr<RangeSources> sources_;
  const ReadView& view_;
  PointedValues& values_;
  MergingIterator& entries_;
  SettledWalk& walk_;
  bool walks_ = false;  // and entries_ is not used
  const SequenceNumber visible_;
  const uint64_t now_ms_;
  const ExpiryClock* const clock_;
  const bool reverse_;
  const uint64_t limit_;
  const uint64_t expected_;
  std::string far_bound_;            // where the range ends in the cursor's direction
  uint64_t far_prefix_ = 0;          // the bound's order_prefix64(); UINT64_MAX if there is no end
  std::optional<StoredRange> rest_;  // of a range of users' keys: to be walked when this one ends
  std::optional<StoredRange> beyond_jobs_;  // the same, before rest_
  const bool skips_jobs_;
  const bool user_keys_;
  const bool keys_only_;
  const bool shows_heads_;
  bool has_skipped_head_ = false;
  std::size_t escape_bytes_ = 0;  // that the keys shown have in front, as they are stored
  DeletedRanges deleted_;

  // Forward: the version that is looked at, null at the end; and where its stretch of entries_
  // ends. Backward: the entry that is shown, if entries_ has not passed it.
  const EntryView* current_ = nullptr;
  const EntryView* stretch_end_ = nullptr;
  // Whether every entry of the stretch is to be shown as it is, but for older versions of a key.
  bool stretch_is_live_ = false;
  // The last entry of the stretch that next() may go to without a look at others, or null.
  const EntryView* plain_last_ = nullptr;
  // The same, where there may be large values on the way.
  const EntryView* live_last_ = nullptr;
  // The first entry of the stretch whose value may still have to be asked for.
  const EntryView* asked_ = nullptr;

  std::string key_;  // a copy, where the inner iterator moves on
  std::string value_buffer_;
  uint64_t expires_at_ms_ = 0;
  bool backward_is_pointer_ = false;
  const ScanListener& listener_;
  EmptyStretches* const empty_;
  uint64_t dead_ = 0;
  uint64_t passed_ = 0;
  uint64_t walk_switches_ = 0;
  // Keys passed since one was shown, or since it was asked what is live; how many of them it takes
  // to ask, more if that was in vain; and how much is looked at then.
  uint64_t dead_in_a_row_ = 0;
  uint64_t patience_ = kPatience;
  uint64_t looked_at_ = kFirstLookedAt;
  // Asking pays only where much is left of a run of dead keys. So now and then one is walked along
  // for twice as long first: if it ends on the way, patience grows; if not, so many more are taken
  // to be as long.
  uint64_t trusted_runs_ = 1;
  // Where the run of dead keys begins that is being passed; empty while it has fewer than
  // kLeastEmpty, and between two calls. Of long ones behind a key that was shown only the first is
  // told of, as ranges over much that is sparse would take the places of others.
  std::string run_begin_;
  bool run_is_long_ = false;
  bool has_noted_run_ = false;
  // How often it may still be asked for known stretches in vain: whoever reads much that is sparse
  // would keep others from them, and have them forgotten.
  uint32_t asks_left_ = 16;
  uint64_t left_;
  const bool may_have_heads_;
  // Where a leap may succeed again after one that did not; empty: nowhere.
  std::optional<std::string> next_leap_;
};

}  // namespace ashlar
