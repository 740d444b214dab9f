// The type _native.Cancellation, with which the asyncio interface ends a query on another thread.
#pragma once

#include "ashlar/call_scope.h"
#include "python.h"

namespace ashlar::python {

// Whether this thread is inside run() of a Cancellation that was cancelled. It needs no GIL.
bool is_cancelled();
// When that Cancellation was made, which is when its call was queued; otherwise Time::max().
CallScope::Time time_of_queueing();
[[noreturn]] void fail_as_cancelled();

// Returns the type; to be called once.
Ref make_cancellation_type();

}  // namespace ashlar::python
