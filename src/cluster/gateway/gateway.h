// Takes the requests of a gateway's clients to their shards, and repeats them until they have run.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "cluster/gateway/call_service.h"
#include "cluster/gateway/unit_runner.h"

namespace ashlar::cluster {

// A unit that one shard can run is forwarded from the event loop. Any other goes to a thread.
//
// [GATE-1] A client has one unit under way, so its commands take effect in order.
// [GATE-2] A message is sent by the node that runs its unit. Before another node may send a
//          client's next one, all nodes have delivered the earlier ones.
//
// Threads: any, unless a function says otherwise.
class Gateway {
 public:
  Gateway(const ClusterView* view, CallService* calls);
  // Waits for the threads. The calls must have stopped.
  void stop() {
    pool_.reset();
    coordinators_.reset();
  }

  // On the client's event loop. The client comes back through its mailbox.
  void serve(redis::ClientPointer client, std::size_t loop);
  void end_wait(uint64_t client_id, bool with_error);
  void check_waiting_clients();
  UnitRunner& runner() { return runner_; }

 private:
  class Errand;

  const ClusterView& view_;
  CallService& calls_;
  Lanes lanes_;
  UnitRunner runner_;
  // For each event loop, its clients in blocking commands.
  std::vector<std::unordered_map<uint64_t, std::shared_ptr<Errand>>> waiting_;
  // The blocking commands that run next, by their slots and arrival. A line exists while it is
  // served.
  Mutex lines_mutex_;
  std::map<std::vector<LockId>, std::multimap<uint64_t, std::shared_ptr<Errand>>> lines_
      ASHLAR_GUARDED_BY(lines_mutex_);
  const redis::Command* const eval_;
  const redis::Command* const eval_ro_;
  std::unique_ptr<RequestPool> pool_;
  std::unique_ptr<RequestPool> coordinators_;  // for Place::kCoordinator, of both ports
};

}  // namespace ashlar::cluster
