#include "server/state/shard.h"

#include <thread>

#include "api/database_internals.h"

namespace ashlar::redis {

bool Shard::close(const std::function<bool(std::chrono::milliseconds waited)>& keeps_waiting) {
  const auto start = std::chrono::steady_clock::now();
  is_closed_ = true;
  while (leases_ > 0) {
    const auto waited = std::chrono::steady_clock::now() - start;
    if (!keeps_waiting(std::chrono::duration_cast<std::chrono::milliseconds>(waited))) {
      is_closed_ = false;
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

void Shard::open(std::unique_ptr<Database> database) {
  database_ = std::move(database);
  engine().stop_yielding_to_readers();
  last_commit = engine().last_visible();
  ++openings;
  is_closed_ = false;
}

Engine& Shard::engine() const {
  return DatabaseInternals::engine(*database_);
}

}  // namespace ashlar::redis
