#include "cluster/front/client_route.h"

#include <algorithm>

namespace ashlar::cluster {

void ClientRoute::reset() {
  reads_stale = false;
  forget_shard();
}

void ClientRoute::forget_shard() {
  group.reset();
  slots = {};
  snapshot = 0;
}

bool ClientRoute::add_slot(int slot) {
  const auto at = std::ranges::lower_bound(found.slots, slot);
  if (at != found.slots.end() && *at == slot) return false;
  found.slots.insert(at, slot);
  return true;
}

bool ClientRoute::must_route_again() const {
  return running.is_interrupted || (running.slot >= 0 && (running.slot < running.first_slot ||
                                                          running.slot > running.last_slot));
}

std::unique_ptr<redis::RouterSession> ClientRoute::fork() const {
  auto part = std::make_unique<ClientRoute>(*this);
  part->end_request();
  return part;
}

void ClientRoute::join(const RouterSession& part) {
  for (const GroupId each : static_cast<const ClientRoute&>(part).confirmed) {
    if (std::ranges::count(confirmed, each) == 0) confirmed.push_back(each);
  }
}

void ClientRoute::end_optimistic_run() {
  if (running.slot >= 0) add_slot(running.slot);
}

}  // namespace ashlar::cluster
