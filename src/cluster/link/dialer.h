// Opens connections to other nodes.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "cluster/link/peer_handshake.h"
#include "cluster/model/directory.h"
#include "cluster/model/identity.h"
#include "net/name_cache.h"

namespace ashlar::cluster {

// Threads: any.
class Dialer {
 public:
  struct Connection {
    std::unique_ptr<Peer> peer;
    std::string answer;
  };
  struct Hooks {
    // Adds this node's versions and meta index.
    std::function<void(Hello*)> complete_hello;
    // Is called when a node says that this one was removed.
    std::function<void()> on_removed;
  };

  // `identity` is used only for nodes, and must not change after the first. `tls` may be null.
  Dialer(std::string secret, const net::TlsContext* tls, const Identity* identity,
         const Directory* directory, Hooks hooks);

  Result<Connection> dial(const net::Address& address, Hello hello);
  // kNotFound for a node that is unknown or removed.
  Result<Connection> dial(NodeId node, Purpose purpose, std::string argument = {});
  // Breaks all of its connections, and makes no more.
  void stop();
  bool is_stopped() const { return is_stopped_; }
  const std::string& secret() const { return secret_; }

 private:
  Result<std::unique_ptr<net::Stream>> connect(const net::Address& address);

  net::NameCache names_;
  const std::string secret_;
  const net::TlsContext* const tls_;
  const Identity& identity_;
  const Directory& directory_;
  const Hooks hooks_;
  std::atomic<bool> is_stopped_{false};
  Mutex mutex_;
  std::vector<std::weak_ptr<net::Stream>> streams_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
