// Drives a node's RaftMachine with real threads, sockets and time.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "cluster/driver/publications.h"
#include "cluster/driver/snapshots.h"
#include "cluster/link/transport.h"

namespace ashlar::cluster {

// One thread reads the peers' sockets, runs the state machine, and between its turns runs the short
// jobs, so a small write changes threads only on its way in and out. Other jobs go to the pools.
//
// [LOOP-1] Any job may hang. A standby thread drives the state machine while the first thread is
//          stuck in one, and runs no job itself. So no disk delays a heartbeat by more than 100 ms.
//
// Threads: any, but the state machine's for the calls of GroupDriver.
class RaftLoop final : public GroupDriver {
 public:
  RaftLoop(const NodeContext& context, const raft::BridgeLibrary& bridge, Dialer* dialer);
  ~RaftLoop() override { stop(); }

  // The host must stay until stop() has returned.
  Status start(Host* host);
  // Stops the state machine, and waits for all jobs. The dialer has to be stopped first.
  void stop();
  // Takes over a connection for Purpose::kRaft. `receive` runs as an event for each packet.
  void adopt(NodeId from, const std::shared_ptr<Peer>& peer, const Transport::Receive& receive);
  Publications& publications() { return publications_; }
  void note_new_settings() {
    post([this] { publications_.renew_requests(now_ns()); });
  }

  uint64_t now_ns() override;
  bool send(NodeId to, replication::Type type,
            std::initializer_list<std::string_view> parts) override;
  void run(Job job) override;
  bool post(std::function<void()> event) override;
  void send_snapshot(std::shared_ptr<Replica> replica, const Envelope& envelope) override;
  void deliver_publication(std::string_view payload) override { publications_.deliver(payload); }

 private:
  void lead();
  void stand_by();
  void stand_in();
  void take_turn(bool may_wait) ASHLAR_REQUIRES(turn_mutex_);
  void run_events();
  void run_short_jobs() ASHLAR_REQUIRES(turn_mutex_);
  void submit(Job job);
  void submit_short_jobs();
  void finish();

  const NodeContext& context_;
  const raft::BridgeLibrary& bridge_;
  Host* host_ = nullptr;

  Mutex turn_mutex_;  // its holder is the state machine's thread, and owns the next fields
  Transport transport_;
  SnapshotSender snapshots_;
  Publications publications_;
  std::deque<Job> short_jobs_;
  std::vector<std::function<void()>> taken_events_;
  uint64_t tick_ns_ = 0;
  uint64_t deadline_ns_ = 0;

  std::atomic<uint64_t> job_phase_{0};  // odd while the first thread runs a job
  std::atomic<bool> is_standing_in_{false};
  std::atomic<bool> is_stopping_{false};

  Mutex mutex_;
  std::condition_variable changed_;  // is_stopping_, or pooled_jobs_ after it
  std::vector<std::function<void()>> events_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t pooled_jobs_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool is_asleep_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_closed_ ASHLAR_GUARDED_BY(mutex_) = false;

  std::thread first_;
  std::thread standby_;
};

}  // namespace ashlar::cluster
