#include "server/io/client_memory.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace ashlar::redis {
namespace {

// Usage is rounded down to this, so that small changes do not touch the shared counter.
constexpr std::size_t kMemoryGranule = 4096;

}  // namespace

void ClientMemory::update(ClientRecord& client, std::size_t bytes) {
  bytes -= bytes % kMemoryGranule;
  const std::size_t before = client.memory_bytes.load(std::memory_order_relaxed);
  if (bytes == before) return;
  client.memory_bytes.store(bytes, std::memory_order_relaxed);
  const uint64_t total = server_.gauges.client_memory_bytes += bytes - before;
  if (bytes > before && total > limit_) evict();
}

void ClientMemory::evict() {
  const Locked lock(mutex_);
  const auto clients = server_.clients.all();
  std::vector<std::pair<std::size_t, const ClientRecord*>> users;
  std::set<uint64_t> still_open;
  std::size_t total = 0;
  for (const auto& client : clients) {
    if (evicted_.contains(client->id)) {
      still_open.insert(client->id);
    } else if (const std::size_t bytes = client->memory_bytes; bytes > 0) {
      users.emplace_back(bytes, client.get());
      total += bytes;
    }
  }
  evicted_ = std::move(still_open);
  std::ranges::sort(users, std::greater());
  for (const auto& [bytes, client] : users) {
    if (total <= limit_) break;
    total -= bytes;
    evicted_.insert(client->id);
    ++server_.counters.evicted_clients;
    server_.log(LogLevel::kWarning, "client closed: client-memory is used up",
                {{"address", client->address}, {"bytes", std::to_string(bytes)}});
    client->kill();
  }
}

}  // namespace ashlar::redis
