// Takes the requests of a gateway's clients to their shards, and repeats them until they have run.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "cluster/gateway/admission.h"
#include "cluster/gateway/call_service.h"
#include "cluster/gateway/unit_runner.h"

namespace ashlar::cluster {

// A unit that one shard can run is forwarded from the event loop. Any other waits in a queue
// for a thread.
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
  using Errands = std::vector<std::shared_ptr<Errand>>;

  // These are in errand_queue.cc. The first runs in the pool, and the others on that event loop.
  void run_batch(std::size_t loop, AdmissionQueue::Ticket first, const Errands& errands);
  void admit(std::size_t loop) ASHLAR_REQUIRES(queue_mutex_);
  // Ends the waits of clients that have left, and those that are too long.
  void sweep(std::size_t loop);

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
  Mutex queue_mutex_;
  AdmissionQueue queue_ ASHLAR_GUARDED_BY(queue_mutex_);
  std::map<AdmissionQueue::Ticket, std::shared_ptr<Errand>> queued_ ASHLAR_GUARDED_BY(queue_mutex_);
  AdmissionQueue::Ticket last_ticket_ ASHLAR_GUARDED_BY(queue_mutex_) = 0;
  bool has_sweep_timer_ ASHLAR_GUARDED_BY(queue_mutex_) = false;
  const redis::Command* const eval_;
  const redis::Command* const eval_ro_;
  std::unique_ptr<RequestPool> pool_;
  std::unique_ptr<RequestPool> coordinators_;  // for Place::kCoordinator, of both ports
};

}  // namespace ashlar::cluster
