// Sends and receives checkpoints, for replicas that the log no longer reaches.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "cluster/group/raft_loop.h"

namespace ashlar::cluster {

// Two are sent at a time.
//
// Threads: any.
class SnapshotSender {
 public:
  // `report` is given whether it has arrived.
  using Report = std::function<void(const Envelope& envelope, bool has_arrived)>;

  SnapshotSender(const NodeContext& context, Dialer* dialer, Report report);
  // The dialer has to be stopped first.
  ~SnapshotSender();

  void add(std::shared_ptr<Replica> replica, const Envelope& envelope);

 private:
  struct Job {
    std::shared_ptr<Replica> replica;
    Envelope envelope;
  };

  void work();
  Status send(const Job& job);

  const NodeContext& context_;
  Dialer& dialer_;
  const Report report_;
  Mutex mutex_;
  std::condition_variable has_work_;
  std::deque<Job> jobs_ ASHLAR_GUARDED_BY(mutex_);
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

// Serves a connection for Purpose::kSnapshot: receives and verifies the folder, and offers it to
// Raft.
Status receive_snapshot(const NodeContext& context, RaftLoop& loop, Replica& replica,
                        const Envelope& envelope, Peer& peer);

}  // namespace ashlar::cluster
