// The type _native.Feed, which _changes.py wraps.
#pragma once

#include "python.h"

namespace ashlar::python {

// Returns the type; to be called once.
Ref make_feed_type();

}  // namespace ashlar::python
