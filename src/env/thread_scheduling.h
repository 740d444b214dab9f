// Starts the threads that serve all databases of a process.
#pragma once

#include <functional>
#include <thread>

namespace ashlar {

// As start_background_thread(), but the thread takes the main thread's CPU affinity instead of the
// caller's. It also takes its scheduling policy and niceness, where the system allows that.
std::thread start_shared_thread(std::function<void()> body);

// Whether the caller's priority is below the main thread's. Without privileges, the threads that it
// starts cannot raise theirs.
bool has_low_priority();

}  // namespace ashlar
