// Serves the connections that other nodes open.
#pragma once

#include "cluster/control/formation.h"
#include "cluster/front/cluster_view.h"

namespace ashlar::cluster {

// Threads: any, one for each connection.
class PeerService {
 public:
  PeerService(const ClusterView* view, const Formation* formation)
      : view_(*view), formation_(*formation) {}

  // See PeerListener::Serve.
  Status serve(Peer& peer, const Hello& hello, const net::Accepted& from);

 private:
  Status admit_member(const Hello& hello) const;
  // `meta_index` is the last entry of the meta group that the caller has applied.
  Status check_versions(const Hello& hello, uint64_t meta_index) const;
  Status check_member(const Hello& hello) const;
  Status read_messages(Peer& peer, const Hello& hello);
  Status take_snapshot(Peer& peer, const Hello& hello) const;

  const ClusterView& view_;
  const Formation& formation_;
  Mutex mutex_;
  // The newest connection for Raft from each node.
  std::map<NodeId, const Peer*> newest_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
