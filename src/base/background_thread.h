// Starts the library's threads so that they never receive the host program's signals.
#pragma once

#include <functional>
#include <thread>

namespace ashlar {

// Runs `body` on a new thread that has every asynchronous signal blocked from its first
// instruction. Signals that report a fault of the thread itself (SIGSEGV, SIGBUS and the like) keep
// the caller's setting, so that crash handlers still run. The caller's mask is unchanged on return.
// Throws what std::thread throws.
std::thread start_background_thread(std::function<void()> body);

}  // namespace ashlar
