// Cursors that show the rows of a range.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "ashlar/call_scope.h"
#include "ashlar/query.h"
#include "base/immediate.h"
#include "read/leaping_cursor.h"
#include "txn/delegate.h"

namespace ashlar {

// kAborted if the thread's CallScope asks for that.
inline Result<uint64_t> count_rows(Cursor& cursor) {
  constexpr uint64_t kRowsBetweenLeaps = 64;
  constexpr uint64_t kRowsBetweenPolls = 1 << 16;
  uint64_t count = 0;
  for (uint64_t steps = 1; cursor.valid(); ++steps) {
    uint64_t passed = 0;
    if (steps % kRowsBetweenLeaps == 0) {
      ASHLAR_TRY(immediate::check_time());
      passed = leap(cursor);
      if ((passed > 0 || steps % kRowsBetweenPolls == 0) && CallScope::is_interrupted())
        return Status::aborted("interrupted");
    }
    if (passed == 0) cursor.next();
    count += std::max<uint64_t>(passed, 1);
  }
  return cursor.status().ok() ? Result<uint64_t>(count) : cursor.status();
}

template <typename Range>
class RangeCursor : public DocumentCursor {
 public:
  explicit RangeCursor(Range range) : range_(std::move(range)) { show(); }

  void next() override {
    valid_ = false;  // if memory runs out
    ++range_.begin();
    show();
  }
  const Status& status() const override { return range_.status(); }
  std::string resume_token() const override {
    if constexpr (std::is_same_v<Range, DocumentRange>) return range_.resume_token();
    return {};
  }

 private:
  void show() {
    valid_ = range_.begin() != range_.end();
    if (!valid_) {
      entry_ = {};
    } else if constexpr (std::is_same_v<Range, KeyRange>) {
      entry_.key = *range_.begin();
    } else if constexpr (std::is_same_v<Range, JsonRange>) {
      entry_.value = *range_.begin();
    } else {
      entry_ = *range_.begin();
    }
  }

  Range range_;
};

}  // namespace ashlar
