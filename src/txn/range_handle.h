// Gives a range to the program that has asked for it.
#pragma once

#include <cstdint>
#include <memory>

#include "ashlar/range.h"
#include "ashlar/result.h"

namespace ashlar {

struct range_internal::Access {
  // `sink` is null, or a UsageSink that may keep the database open. The range holds it, and logs
  // there an error that nobody has read. A `shape` other than 0 is added to its tokens.
  static void attach(Handle* range, std::shared_ptr<void> sink, uint64_t shape = 0);
  // The cursor of a range that has no copy and no sink.
  static Result<std::unique_ptr<Cursor>> release(Handle&& range);
};

}  // namespace ashlar
