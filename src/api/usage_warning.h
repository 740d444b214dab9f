// Warnings about a use of the API that probably loses writes.
#pragma once

#include <cstdio>

#include "ashlar/options.h"

namespace ashlar {

// Unlike the engine's log lines, these go to standard error if there is no logger. Allocates
// nothing, so destructors can call it.
inline void warn_of_usage(const Logger& logger, const char* message) {
  if (logger) return logger(LogLevel::kWarning, message);
  std::fprintf(stderr, "ashlar: warning: %s\n", message);
}

}  // namespace ashlar
