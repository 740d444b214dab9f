// Cursors that can count entries without visiting them.
#pragma once

#include <cstdint>

#include "ashlar/range.h"

namespace ashlar {

class LeapingCursor : public Cursor {
 public:
  // Does what n calls of next() do, where n is at most `most`, and returns n. It returns 0 if that
  // would not be much faster than those calls. The cursor must be valid. A leap costs as much as
  // about a hundred calls of next(), and a second attempt in vain next to nothing.
  virtual uint64_t leap(uint64_t most) = 0;
};

// LeapingCursor::leap(), or 0 for another kind of cursor.
inline uint64_t leap(Cursor& cursor, uint64_t most = UINT64_MAX) {
  auto* const leaping = dynamic_cast<LeapingCursor*>(&cursor);
  return leaping != nullptr ? leaping->leap(most) : 0;
}

}  // namespace ashlar
