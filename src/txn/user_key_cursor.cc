#include "txn/user_key_cursor.h"

#include <utility>

namespace ashlar {

UserKeyCursor::UserKeyCursor(std::size_t ranges, uint64_t limit, Opener open)
    : ranges_(ranges), open_(std::move(open)), left_(limit) {
  open_next();
  find();
}

void UserKeyCursor::open_next() {
  current_ = open_(opened_++, left_);
}

void UserKeyCursor::next() {
  --left_;
  valid_ = false;  // if memory runs out
  current_->next();
  find();
}

uint64_t UserKeyCursor::leap(uint64_t most) {
  valid_ = false;  // if memory runs out
  const uint64_t passed = ashlar::leap(*current_, most);
  left_ -= passed;
  find();
  return passed;
}

void UserKeyCursor::find() {
  while (!current_->valid() && current_->status().ok() && left_ > 0 && opened_ < ranges_) {
    open_next();
  }
  valid_ = current_->valid();
  if (valid_) entry_ = {user_key(current_->entry().key), current_->entry().value};
}

}  // namespace ashlar
