#include "server/state/client_registry.h"

#include <chrono>
#include <utility>

namespace ashlar::redis {

uint64_t steady_ns() {
  const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<uint64_t>(now.count());
}

void ClientRegistry::add(std::shared_ptr<ClientRecord> client) {
  const uint64_t id = client->id;
  const Locked lock(mutex_);
  clients_.emplace(id, std::move(client));
}

void ClientRegistry::remove(uint64_t id) {
  // Destroyed outside the lock: its `kill` may own anything.
  decltype(clients_)::node_type removed;
  const Locked lock(mutex_);
  removed = clients_.extract(id);
}

std::shared_ptr<ClientRecord> ClientRegistry::find(uint64_t id) const {
  const Locked lock(mutex_);
  const auto found = clients_.find(id);
  return found == clients_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<ClientRecord>> ClientRegistry::all() const {
  std::vector<std::shared_ptr<ClientRecord>> clients;
  const Locked lock(mutex_);
  clients.reserve(clients_.size());
  for (const auto& [id, client] : clients_) clients.push_back(client);
  return clients;
}

std::size_t ClientRegistry::size() const {
  const Locked lock(mutex_);
  return clients_.size();
}

}  // namespace ashlar::redis
