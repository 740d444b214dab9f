// A search in several iterators, which wait for memory together.
#pragma once

#include <string_view>

#include "base/entry.h"

namespace ashlar {

// Makes EntryIterator::seek_step() in the `child` of each of the `places` that has not `arrived`,
// and notes there whether it has now. True once all have.
template <typename Places>
bool seek_step_in_all(Places& places, int step, std::string_view key, SequenceNumber sequence) {
  bool have_all_arrived = true;
  for (auto& place : places) {
    if (place.arrived) continue;
    place.arrived = place.child->seek_step(step, key, sequence);
    have_all_arrived &= place.arrived;
  }
  return have_all_arrived;
}

}  // namespace ashlar
