#include "cluster_sim/world.h"

#include <cstdio>

#include "base/hash.h"

namespace ashlar::cluster_sim {

void World::run_for(uint64_t duration) {
  const uint64_t end = now_ + duration;
  while (!has_failed() && !events_.empty() && events_.begin()->first <= end) {
    const auto event = events_.extract(events_.begin());
    now_ = event.key();
    event.mapped()();
  }
  now_ = end;
}

bool World::run_until(uint64_t timeout, const std::function<bool()>& condition) {
  for (const uint64_t end = now_ + timeout; !has_failed() && now_ < end;) {
    if (condition()) return true;
    run_for(50 * kMillisecond);
  }
  return false;
}

void World::hash(std::string_view bytes) {
  outcome_.trace = Random(outcome_.trace ^ hash_key(bytes)).next() + now_;
}

void World::note(uint32_t node, std::string_view event, std::string_view detail) {
  const std::string name(event);
  hash(name);
  ++outcome_.counts[name];
  if (!prints_trace_) return;
  std::printf("%10.6f node %u: %s %s\n", static_cast<double>(now_) / kSecond, node, name.c_str(),
              std::string(detail).c_str());
}

void World::fail(const std::string& reason) {
  if (!has_failed())
    outcome_.failure = "at " + std::to_string(now_ / kMillisecond) + " ms: " + reason;
}

bool World::expect(const Status& status, std::string_view action) {
  if (!status.ok()) fail(std::string(action) + ": " + status.to_string());
  return status.ok();
}

}  // namespace ashlar::cluster_sim
