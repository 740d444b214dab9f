// How the harness ends where it can't measure.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <string>

namespace kvb {

// Prints `what` and ends the process with code 3, without waiting for an engine's threads.
[[noreturn]] inline void die(const std::string& what) {
  std::fprintf(stderr, "kvbench: %s\n", what.c_str());
  std::fflush(nullptr);
  std::_Exit(3);
}

}  // namespace kvb
