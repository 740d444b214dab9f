// Sends messages to other nodes, without ever waiting for one.
#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <string_view>

#include "cluster/link/dialer.h"
#include "server/state/log.h"

namespace ashlar::cluster {

// Each node has one connection, with a thread that makes it and writes what does not fit into the
// socket at once. Messages are dropped while it is down or far behind; Raft repeats them.
//
// Threads: any.
class Transport {
 public:
  Transport(Dialer* dialer, Directory* directory, NodeId self, redis::Log log);
  // The dialer has to be stopped first.
  ~Transport();

  // False if it was dropped. It waits for flush().
  bool send(NodeId to, replication::Type type, std::initializer_list<std::string_view> parts);
  // To every node that is not removed. Flushes.
  void broadcast(replication::Type type, std::string_view payload);
  void flush();

 private:
  class Link;

  Link& link_to(NodeId node) ASHLAR_REQUIRES(mutex_);

  Dialer& dialer_;
  Directory& directory_;
  const NodeId self_;
  const redis::Log log_;
  Mutex mutex_;
  std::map<NodeId, std::unique_ptr<Link>> links_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
