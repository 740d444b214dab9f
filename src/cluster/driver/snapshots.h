// Sends and receives checkpoints, for replicas that the log no longer reaches.
#pragma once

#include <deque>
#include <memory>
#include <utility>

#include "cluster/group/host.h"
#include "cluster/link/dialer.h"

namespace ashlar::cluster {

// Two are sent at a time.
//
// Threads: the state machine's.
class SnapshotSender {
 public:
  // `report` is given whether it has arrived.
  using Report = std::function<void(const Envelope& envelope, bool has_arrived)>;

  SnapshotSender(const NodeContext& context, Dialer* dialer, GroupDriver* driver, Report report);

  void add(std::shared_ptr<Replica> replica, const Envelope& envelope);
  void tick();
  // Forgets those that have not begun.
  void clear() { waiting_.clear(); }

 private:
  struct Transfer {
    std::shared_ptr<Replica> replica;
    Envelope envelope;
  };

  void start_next();
  bool goes_to_full_disk(const Transfer& job) const;
  bool send_and_log(const Transfer& job);
  Status send(const Transfer& job);

  const NodeContext& context_;
  Dialer& dialer_;
  GroupDriver& driver_;
  const Report report_;
  std::deque<Transfer> waiting_;
  int running_ = 0;
  uint64_t ticks_ = 0;
  std::deque<std::pair<uint64_t, Envelope>> failed_;  // each with the tick of its report
};

// Serves a connection for Purpose::kSnapshot: receives and verifies the folder, and offers it to
// Raft. Each chunk is acknowledged.
Status receive_snapshot(const NodeContext& context, Host& host, Replica& replica,
                        const Envelope& envelope, Peer& peer);

}  // namespace ashlar::cluster
