// Hides the keys that a split has left behind in a shard, until they are deleted.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "ashlar/range.h"
#include "types/key.h"

namespace ashlar::redis {

struct OwnSlots {
  bool has_all() const { return slot_of == nullptr; }
  bool has_name(std::string_view name) const {
    const int slot = slot_of(name);
    return first <= slot && slot <= last;
  }
  // True for a system key.
  bool has_stored(std::string_view stored) const {
    const std::optional<Key> key = key_of_stored(stored);
    return !key || has_name(key->name);
  }

  int (*slot_of)(std::string_view name) = nullptr;
  int first = 0;
  int last = 0;
};

// Shows up to `limit` entries for which `shows` is true.
class FilteredCursor final : public Cursor {
 public:
  FilteredCursor(std::unique_ptr<Cursor> inner, uint64_t limit,
                 std::function<bool(const Entry&)> shows)
      : inner_(std::move(inner)), left_(limit), shows_(std::move(shows)) {
    settle();
  }

  void next() override {
    if (--left_ > 0) inner_->next();
    settle();
  }
  const Status& status() const override { return inner_->status(); }

 private:
  void settle() {
    while (left_ > 0 && inner_->valid() && !shows_(inner_->entry())) inner_->next();
    valid_ = left_ > 0 && inner_->valid();
    if (valid_) entry_ = inner_->entry();
  }

  const std::unique_ptr<Cursor> inner_;
  uint64_t left_;
  const std::function<bool(const Entry&)> shows_;
};

}  // namespace ashlar::redis
