// What the public headers require of the compiler.
#pragma once

// After #error the compiler would go on to report every use of C++23. A missing file stops it.
#if __cplusplus < 202302L
#include "Ashlar needs C++23: compile with -std=c++23"
#endif

// Marks an internal class inside a public one, so that its symbols are not exported.
#define ASHLAR_HIDDEN __attribute__((visibility("hidden")))
