// Serves the connections that other nodes open.
#pragma once

#include "cluster/control/formation.h"
#include "cluster/driver/raft_loop.h"
#include "cluster/front/cluster_view.h"
#include "cluster/gateway/call_service.h"

namespace ashlar::cluster {

// Threads: any, one for each connection.
class PeerService {
 public:
  PeerService(const ClusterView* view, Formation* formation, RaftLoop* loop, CallService* calls)
      : view_(*view), formation_(*formation), loop_(*loop), calls_(*calls) {}

  // See PeerListener::Serve.
  Status serve(Peer& peer, const Hello& hello, const net::Accepted& from);

 private:
  Status admit_member(const Hello& hello) const;
  // `meta_index` is the last entry of the meta group that the caller has applied.
  Status check_versions(const Hello& hello, uint64_t meta_index) const;
  Status check_member(const Hello& hello) const;
  // An event of the state machine.
  Status take_packet(const Hello& hello, const replication::Packet& packet) const;
  Status take_snapshot(Peer& peer, const Hello& hello) const;

  const ClusterView& view_;
  Formation& formation_;
  RaftLoop& loop_;
  CallService& calls_;
};

}  // namespace ashlar::cluster
