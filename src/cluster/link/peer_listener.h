// The cluster port.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "cluster/link/peer_handshake.h"
#include "net/listener.h"
#include "server/state/log.h"

namespace ashlar::cluster {

// Each connection has a thread until it ends or is handed on. Few of them may be waiting for the
// proof of the secret; the oldest of those gives way to a new one.
//
// Threads: one.
class PeerListener {
 public:
  // Serves a connection after its proof, and must send kAnswer first. An error goes to the caller.
  // The connection stays open while Peer::shared_from_this() is kept.
  using Serve = std::function<Status(Peer& peer, const Hello& hello, const net::Accepted& from)>;

  // `tls` may be null.
  PeerListener(std::string secret, const net::TlsContext* tls, redis::Log log, Serve serve);
  // Breaks the connections, and waits for their threads.
  ~PeerListener();

  Status listen(const std::vector<std::string>& hosts, uint16_t port);

 private:
  struct Connection {
    std::weak_ptr<net::Stream> stream;
    std::atomic<bool> is_proved{false};
    std::atomic<bool> has_ended{false};
    std::thread thread;
  };

  void accept(net::Accepted accepted);
  void run(Peer& peer, const net::Accepted& from, Connection* connection);

  const std::string secret_;
  const net::TlsContext* const tls_;
  const redis::Log log_;
  const Serve serve_;
  std::atomic<uint64_t> last_logged_ns_{0};
  net::EventLoop loop_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::list<Connection> connections_;  // the loop's
  std::thread thread_;
};

}  // namespace ashlar::cluster
