// The connections that carry Raft's packets between nodes, without ever waiting for one.
#pragma once

#include <sys/epoll.h>

#include <array>
#include <chrono>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cluster/link/dialer.h"
#include "server/state/log.h"

namespace ashlar::cluster {

// Each pair of nodes has one connection in each direction. Packets are dropped while it is down or
// far behind; Raft repeats them. It uses epoll directly, because its caller decides when to wait.
//
// Threads: one at a time, but any may call wake().
class Transport {
 public:
  // An error ends the connection.
  using Receive = std::function<Status(const replication::Packet&)>;
  // Runs `work` on a thread that may block, and then `done` on the transport's.
  using Offload = std::function<void(std::function<void()> work, std::function<void()> done)>;

  Transport(Dialer* dialer, Directory* directory, redis::Log log, Offload offload);
  ~Transport();
  Status open();
  // Ends all connections.
  void close();

  // Takes a connection after its handshake, in place of that node's last one.
  void adopt(NodeId from, std::shared_ptr<Peer> peer, Receive receive);
  // False if it was dropped. It waits for flush().
  bool send(NodeId to, replication::Type type, std::initializer_list<std::string_view> parts);
  void flush();

  // Returns when a connection is ready, at the timeout, or after wake(). serve() must follow.
  void wait(std::chrono::nanoseconds timeout);
  void wake() const;
  // Reads and writes the connections that are ready.
  void serve();
  // Every 100 ms: ends the connections that make no progress, and dials again.
  void tick();

 private:
  struct Incoming {
    std::shared_ptr<Peer> peer;
    Receive receive;
    int silent_ticks = 0;
  };
  struct Outgoing {
    std::shared_ptr<Peer> peer;                         // null while it is down
    std::optional<replication::ChannelWriter> channel;  // into `bytes`, while it is up
    net::Address address;                               // that was dialed
    std::string bytes;
    std::size_t written = 0;  // of `bytes`
    bool is_dialing = false;
    bool is_full = false;  // the socket
    uint64_t age_ticks = 0;
    int full_ticks = 0;
    std::string logged_error;             // the last one
    std::set<std::string> outage_errors;  // logged since the last connection
  };

  bool watch(int operation, int descriptor, uint32_t events, uint64_t key) const;
  void read(NodeId from);
  void end_incoming(NodeId from);
  void dial(NodeId to);
  void take_dialed(NodeId to, Result<Dialer::Connection>& dialed);
  void write(NodeId to, Outgoing& link);
  void end_outgoing(NodeId to, std::string_view error);

  Dialer& dialer_;
  Directory& directory_;
  const redis::Log log_;
  const Offload offload_;
  int poller_ = -1;
  int waker_ = -1;
  std::array<epoll_event, 64> ready_{};
  std::size_t ready_count_ = 0;
  std::map<NodeId, Incoming> incoming_;
  std::map<NodeId, Outgoing> outgoing_;
};

}  // namespace ashlar::cluster
