// A range as a transaction sees it: its snapshot and its own writes, in one order.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "ashlar/range.h"
#include "base/recycled.h"
#include "read/user_cursor.h"
#include "txn/first_expiry.h"
#include "txn/read_set.h"
#include "txn/write_set.h"

namespace ashlar {

// [TXN-1] Whatever was looked at, found or not, lies in the ReadRange, before it is shown.
//
// Ownership: write set, read range and first expiry are the transaction's and must outlive the
// cursor. Threads:   one at a time.
class TransactionCursor final : public LeapingCursor, public Recycled<TransactionCursor> {
 public:
  // Reads the snapshot, within bounds in stored keys; null if that is not held any more.
  using OpenBase = std::function<std::unique_ptr<UserCursor>(const CursorBoundsView& bounds)>;

  // `base` reads the snapshot with the same bounds and no limit; `open_base` opens others like it.
  // `read` and `first_expiry` may be null: nothing is recorded then.
  TransactionCursor(std::unique_ptr<UserCursor> base, OpenBase open_base, WriteSet* writes,
                    ReadRange* read, FirstExpiry* first_expiry, CursorBounds bounds,
                    uint64_t now_ms);
  ~TransactionCursor() override {
    if (read_ != nullptr) read_->is_closed = true;
  }

  void next() override;
  uint64_t leap(uint64_t most) override;
  const Status& status() const override { return failure_.ok() ? base_->status() : failure_; }

  // The expiry field of the current entry, with the mark of a head.
  uint64_t expiry() const { return own_ != nullptr ? own_expiry_ : base_->expires_at_ms(); }

  // Keys that it has looked at on its way to where it is, and not shown.
  uint64_t hidden() const { return hidden_; }

 private:
  // Going on further behind costs about as much as passing so many keys.
  static constexpr uint64_t kPatience = 16;

  void find();
  // Moves to the next key, of the snapshot or written; false at the end, or after an error.
  inline bool step();
  // Shows the key that it has moved to; false if the transaction doesn't see it.
  inline bool show();
  // Shows the chunked string whose head the transaction has written. An error ends the range.
  void show_own_string();
  Status read_own_string();
  // Remembers what was passed, and goes on behind what is known to be empty; false if that was the
  // rest of the range.
  bool pass_empty();
  bool go_on_from(std::string_view place);
  const WriteSet::Write* next_write();
  bool is_before(std::string_view a, std::string_view b) const;
  void note_passed();
  void note_end();

  std::unique_ptr<UserCursor> base_;
  const OpenBase open_base_;
  WriteSet& writes_;
  ReadRange* const read_;
  FirstExpiry* const first_expiry_;
  const CursorBounds bounds_;
  const uint64_t now_ms_;
  uint64_t left_;
  std::string_view last_;        // the key that it is at: of the bounds, the base or in own_key_
  bool last_is_passed_ = false;  // forward: what comes next lies behind it
  bool base_is_passed_ = false;  // it stands on last_
  const WriteSet::Write* own_ = nullptr;  // what was written at last_, until the next write
  // The result of next_write(), which holds until it is passed or the write set changes.
  const WriteSet::Write* upcoming_ = nullptr;
  uint64_t upcoming_changes_ = UINT64_MAX;
  uint64_t hidden_ = 0;
  std::string hidden_since_;  // the first of them at which it was asked what is empty
  // How many of them it takes to ask: the first one may be that of a queue, of which much is gone.
  uint64_t patience_ = 1;
  std::string own_key_;
  std::string own_value_;
  uint64_t own_expiry_ = 0;
  bool has_skipped_head_ = false;  // see UserCursor::has_skipped_head()
  Status failure_;
};

}  // namespace ashlar
