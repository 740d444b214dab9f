// A range of users' keys that goes on behind the system keys.
#pragma once

#include <functional>
#include <memory>

#include "ashlar/range.h"
#include "base/key_space.h"
#include "read/leaping_cursor.h"

namespace ashlar {

// Walks the stored ranges one after the other, each opened when the one before it has ended, and
// shows users' keys.
//
// Threads: one at a time.
class UserKeyCursor final : public LeapingCursor {
 public:
  // Opens the stored range with this number, at most `limit` entries of it.
  using Opener = std::function<std::unique_ptr<Cursor>(std::size_t range, uint64_t limit)>;

  // `ranges`: how many there are; at least one.
  UserKeyCursor(std::size_t ranges, uint64_t limit, Opener open);

  void next() override;
  uint64_t leap(uint64_t most) override;
  const Status& status() const override { return current_->status(); }

 private:
  void open_next();
  // Shows the first entry from the current place on.
  void find();

  const std::size_t ranges_;
  const Opener open_;
  std::size_t opened_ = 0;
  uint64_t left_;
  std::unique_ptr<Cursor> current_;
};

}  // namespace ashlar
