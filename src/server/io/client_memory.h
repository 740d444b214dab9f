// The limit on the memory of all clients together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>

#include "base/mutex.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Above the limit, the clients that use the most are closed.
//
// Threads: any.
class ClientMemory {
 public:
  explicit ClientMemory(ServerState* server)
      : server_(*server), limit_(server->settings.client_memory.value_or(0)) {}

  std::size_t limit() const { return limit_; }
  // Sets what a client uses. Only its event loop calls this, and with 0 in the end.
  void update(ClientRecord& client, std::size_t bytes);

 private:
  void evict();

  ServerState& server_;
  const std::size_t limit_;
  Mutex mutex_;
  std::set<uint64_t> evicted_ ASHLAR_GUARDED_BY(mutex_);  // and not closed yet
};

}  // namespace ashlar::redis
