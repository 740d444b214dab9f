// Where the library reports what a program has left unread or uncommitted.
#pragma once

#include <atomic>
#include <cstdio>
#include <memory>
#include <utility>

#include "ashlar/options.h"

namespace ashlar {

// For a loss that no call can report, as in a destructor. Unlike the engine's log lines, it goes to
// standard error if there is no logger. It allocates nothing.
inline void log_loss(const Logger& logger, const char* message) {
  if (logger) return logger(LogLevel::kWarning, message);
  std::fprintf(stderr, "ashlar: warning: %s\n", message);
}

// What a range or transaction holds of its database. Threads: any.
struct UsageSink : std::enable_shared_from_this<UsageSink> {
  explicit UsageSink(Logger given) : logger(std::move(given)) {}

  const Logger logger;
  std::atomic<std::size_t> last_error{0};  // the hash of the last unread one that was logged
};

}  // namespace ashlar
