// All consumer groups of a stream as elements, for export, import and repair.
#pragma once

#include "types/elements.h"

namespace ashlar::redis {

// Visits each group, then its consumers, then its pending entries.
Status for_each_group_element(Stream& stream, const VisitElement& visit);

// Creates or overwrites the record that the element describes; the caller saves the stream.
//   kInvalidArgument  a name is too long, a number is out of range, or the group is missing.
Status add_group_element(Stream& stream, const Element& element);

// kCorruption unless all groups are sound, and the head counts them.
Status verify_groups(Stream& stream);

}  // namespace ashlar::redis
