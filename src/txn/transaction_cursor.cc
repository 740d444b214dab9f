#include "txn/transaction_cursor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/head_mark.h"
#include "base/immediate.h"
#include "base/range_tombstones.h"
#include "read/whole_string.h"

namespace ashlar {

TransactionCursor::TransactionCursor(std::unique_ptr<UserCursor> base, OpenBase open_base,
                                     WriteSet* writes, ReadRange* read, FirstExpiry* first_expiry,
                                     CursorBounds bounds, uint64_t now_ms)
    : base_(std::move(base)),
      open_base_(std::move(open_base)),
      writes_(*writes),
      read_(read),
      first_expiry_(first_expiry),
      bounds_(std::move(bounds)),
      now_ms_(now_ms),
      left_(bounds_.limit),
      last_(bounds_.reverse ? bounds_.to : bounds_.from) {
  if (read_ != nullptr) {
    // Nothing yet: the end that the cursor starts from.
    read_->from = bounds_.reverse ? bounds_.to : bounds_.from;
    read_->to = read_->from;
  }
  const bool empty = !bounds_.to.empty() && bounds_.from >= bounds_.to;
  if (!empty && left_ > 0) find();
}

void TransactionCursor::next() {
  if (--left_ == 0) {
    valid_ = false;
    return;
  }
  find();
}

uint64_t TransactionCursor::leap(uint64_t most) {
  if (own_ != nullptr || writes_.has_ranges() || next_write() != nullptr) return 0;
  // The base is about to leave its key, of which last_ is a view.
  last_ = own_key_.assign(last_);
  uint64_t deadline_ms = UINT64_MAX;
  const uint64_t passed = base_->leap(std::min(most, left_ - 1), &deadline_ms);
  if (passed == 0) return 0;
  if (first_expiry_ != nullptr && deadline_ms != UINT64_MAX) first_expiry_->note(deadline_ms);
  left_ -= passed;
  base_is_passed_ = false;
  find();
  return passed;
}

bool TransactionCursor::is_before(std::string_view a, std::string_view b) const {
  return bounds_.reverse ? a > b : a < b;
}

// The transaction's next own write within the bounds.
const WriteSet::Write* TransactionCursor::next_write() {
  if (writes_.empty()) return nullptr;
  if (upcoming_changes_ == writes_.changes() && own_ == nullptr && last_is_passed_)
    return upcoming_;
  const bool may_have_one = bounds_.reverse
                                ? writes_.may_have_points(bounds_.from, false, last_)
                                : writes_.may_have_points(last_, last_is_passed_, bounds_.to);
  if (!may_have_one) {
    upcoming_ = nullptr;
  } else if (bounds_.reverse) {
    const auto* write = writes_.previous_point(last_);
    upcoming_ = write != nullptr && write->key >= bounds_.from ? write : nullptr;
  } else {
    const auto* write = writes_.next_point(last_, last_is_passed_);
    upcoming_ = write != nullptr && before_end(write->key, bounds_.to) ? write : nullptr;
  }
  upcoming_changes_ = writes_.changes();
  return upcoming_;
}

inline bool TransactionCursor::step() {
  const WriteSet::Write* const write = next_write();  // before the base leaves what last_ is of
  if (base_is_passed_) base_->next();
  if (!base_->status().ok()) return false;
  if (write == nullptr && !base_->valid()) {
    note_end();
    return false;
  }
  const bool own =
      write != nullptr && (!base_->valid() || !is_before(base_->entry().key, write->key));
  base_is_passed_ = base_->valid() && (!own || base_->entry().key == write->key);
  own_ = own ? write : nullptr;
  // The next write may change what is there of this one; the base stays until it is passed.
  last_ = own ? std::string_view(own_key_.assign(write->key)) : key_of(base_->entry());
  last_is_passed_ = true;
  note_passed();
  return true;
}

inline bool TransactionCursor::show() {
  if (own_ == nullptr) {
    if (writes_.deletes(last_)) return false;
    if (first_expiry_ != nullptr) first_expiry_->note(base_->expires_at_ms());
    entry_ = whole_entry(base_->entry());
  } else {
    own_expiry_ = own_->expires_at_ms;
    if (own_->kind != EntryKind::kSet || has_expired(own_expiry_, now_ms_)) return false;
    if (marks_head(own_expiry_) && !bounds_.heads) {
      const bool is_string = is_chunked_head(own_->value, own_expiry_);
      if (is_string) show_own_string();
      has_skipped_head_ = true;
      return is_string;
    }
    entry_ = {last_, own_value_.assign(own_->value)};
  }
  valid_ = true;
  return true;
}

void TransactionCursor::show_own_string() {
  own_expiry_ = deadline_of(own_expiry_);
  own_value_.clear();
  if (!bounds_.keys_only) failure_ = read_own_string();
  entry_ = {last_, own_value_};
  valid_ = failure_.ok();
}

Status TransactionCursor::read_own_string() {
  ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(own_->value));
  CursorBounds all{.from = chunk_key(head.id, 0), .to = chunk_key(head.id, head.chunk_end())};
  std::unique_ptr<UserCursor> base = open_base_(all);
  if (base == nullptr) return Status::aborted("the transaction has ended, or is too old");
  TransactionCursor chunks(std::move(base), open_base_, &writes_, nullptr, nullptr, std::move(all),
                           now_ms_);
  const auto read_chunk = [&](std::string_view key) -> Result<std::string_view> {
    while (chunks.valid() && chunks.entry().key < key) chunks.next();
    ASHLAR_TRY(chunks.status());
    if (!chunks.valid() || chunks.entry().key != key) return Status::no_such_key();
    return chunks.entry().value;
  };
  return assemble_string(head, read_chunk, &own_value_);
}

void TransactionCursor::find() {
  valid_ = false;
  hidden_ = 0;
  hidden_since_.clear();
  while (step() && !show()) {
    failure_ = immediate::check_step(hidden_);
    if (!failure_.ok()) return;
    if (++hidden_ % patience_ == 0 && !pass_empty()) return;
  }
}

// Whoever takes away what a range begins with has each further range pass more of it.
bool TransactionCursor::pass_empty() {
  patience_ = kPatience;
  const std::optional<KeyRanges::Range> empty = writes_.empty_around(last_);
  if (hidden_since_.empty()) hidden_since_.assign(last_);
  has_skipped_head_ = has_skipped_head_ || base_->has_skipped_head();
  if (!has_skipped_head_) {
    bounds_.reverse ? writes_.note_empty(last_, hidden_since_)
                    : writes_.note_empty(hidden_since_, last_);
  }
  return !empty || go_on_from(bounds_.reverse ? empty->from : empty->to);
}

bool TransactionCursor::go_on_from(std::string_view place) {
  const bool is_end =
      bounds_.reverse ? place <= bounds_.from : place.empty() || !before_end(place, bounds_.to);
  if (is_end) {
    note_end();
    return false;
  }
  CursorBoundsView rest = bounds_;
  rest.limit = UINT64_MAX;
  (bounds_.reverse ? rest.to : rest.from) = place;
  std::unique_ptr<UserCursor> base = open_base_(rest);
  if (base == nullptr) return true;  // one by one, then
  last_ = own_key_.assign(place);
  last_is_passed_ = false;
  base_ = std::move(base);
  base_is_passed_ = false;
  return true;
}

// [TXN-1]
void TransactionCursor::note_passed() {
  if (read_ == nullptr) return;
  read_->touched = true;
  if (bounds_.reverse) {
    read_->from = last_;
  } else {
    read_->to = last_;
    read_->to += '\0';
  }
}

void TransactionCursor::note_end() {
  if (read_ == nullptr) return;
  read_->touched = true;
  read_->from = bounds_.from;
  read_->to = bounds_.to;
}

}  // namespace ashlar
