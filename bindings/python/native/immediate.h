// Lets the asyncio interface try a call on the event loop's thread.
//
// _native.immediately() runs a function of the blocking interface, whose calls on one handle then
// keep the GIL and go through run_immediately(). After a refusal, the whole function runs again on
// a worker thread. It must therefore write only in its last call, and run none of the application's
// code. Calls on other handles, as from a finalizer or a signal handler, block as usual.
//
// A coroutine that never suspends would stop the loop. So each thread's time is divided into
// slices, and a task that finds its slice used up yields to the loop.
#pragma once

#include <vector>

#include "python.h"

namespace ashlar::python {

struct Codec;
struct Handle;

// The handle of the calling thread's immediately(), if any.
inline thread_local constinit const Handle* immediate_handle = nullptr;

// Ends the function of immediately().
[[noreturn]] void refuse_immediate();
// Ends it if `codec` is that of its handle.
void require_worker_thread(const Codec& codec);

// The functions for the module; to be called once.
std::vector<PyMethodDef> immediate_functions();

}  // namespace ashlar::python
