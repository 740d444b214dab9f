// Finds the nodes that have changed their address while this one was down.
#pragma once

#include <condition_variable>
#include <set>
#include <thread>

#include "base/mutex.h"
#include "cluster/group/node_context.h"
#include "cluster/link/dialer.h"

namespace ashlar::cluster {

// A node tells its address in each handshake, so two nodes lose each other only if both move. The
// finder asks the addresses of --cluster-init or --cluster-join, and the nodes that are up, where
// the others are. Its thread ends once every node has made a handshake.
//
// Threads: one.
class NodeFinder {
 public:
  NodeFinder(const NodeContext* context, Dialer* dialer);
  // The dialer has to be stopped first.
  ~NodeFinder();

 private:
  void work();
  // False once the finder is being destroyed.
  bool pause();
  std::set<net::Address> addresses_to_ask(const Topology& topology) const;

  const NodeContext& context_;
  Dialer& dialer_;
  Mutex mutex_;
  std::condition_variable stopped_;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::cluster
