// Finds the nodes that have changed their address while this one was down.
#pragma once

#include <set>

#include "cluster/group/node_context.h"
#include "cluster/link/dialer.h"
#include "env/serial_queue.h"

namespace ashlar::cluster {

// A node tells its address in each handshake, so two nodes lose each other only if both move. The
// finder asks the addresses of --cluster-init or --cluster-join, Identity::last_members and the
// nodes that are up where the others are. The search ends once every node has made a handshake.
//
// Ownership: the dialer has to be stopped before the finder is destroyed.
// Threads:   one.
class NodeFinder {
 public:
  NodeFinder(const NodeContext* context, Dialer* dialer);

 private:
  void search();
  std::set<net::Address> addresses_to_ask(const Topology& topology) const;

  const NodeContext& context_;
  Dialer& dialer_;
  SerialQueue queue_;
};

}  // namespace ashlar::cluster
