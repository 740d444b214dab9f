// Gives a range to the program that has asked for it.
#pragma once

#include <memory>
#include <utility>

#include "ashlar/range.h"
#include "txn/usage.h"

namespace ashlar {

struct range_internal::Access {
  // As hand_out(), in place.
  static void attach(Handle* range, std::shared_ptr<void> sink);
};

// `sink` is null, or a UsageSink that may keep the database open. The range holds it, and logs
// there an error that nobody has read. Return the result directly: a further move allocates.
template <typename Range>
Range hand_out(Range range, std::shared_ptr<void> sink) {
  Range given(std::move(range));
  range_internal::Access::attach(&given, std::move(sink));
  return given;
}

}  // namespace ashlar
