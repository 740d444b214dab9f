// The replicas that are connected to this server.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "commands/core/effects.h"
#include "server/replica/replica_session.h"
#include "server/replica/upgrade.h"
#include "server/run/parking.h"

namespace ashlar::redis {

// Threads: any.
class ReplicaSet {
 public:
  ReplicaSet(ServerState* server, Parking* parking) : server_(*server), parking_(*parking) {}
  ~ReplicaSet();

  // Starts to serve a replica, in place of an earlier link of the same one. The caller has a
  // lease. Errors are those of commands.
  Status add(std::shared_ptr<net::Stream> stream, const SyncRequest& request);
  // With false it closes all links, and refuses new ones.
  void set_open(bool is_open);

  std::vector<ReplicaStatus> list() const;
  UpgradeMembers upgrade_members() const;
  // How many have applied this commit, or have it on disk.
  std::size_t count(SequenceNumber sequence, bool is_durable) const;
  // Asks them to sync up to this commit now.
  void want_durable(SequenceNumber sequence);
  // See ServerControls::await_replicas. Also false while the set is closed.
  bool await_durable(SequenceNumber sequence);
  // Returns the last result of `is_ready`, which is called whenever a replica's status changes.
  bool wait_for(std::chrono::milliseconds timeout, const std::function<bool()>& is_ready);
  // Makes those two look at their conditions again.
  void wake();

  void forward(const Message& message);

 private:
  using Sessions = std::vector<std::shared_ptr<ReplicaSession>>;

  template <typename Visit>
  void for_each_live(const Visit& visit) const;

  ServerState& server_;
  Parking& parking_;
  std::atomic<SequenceNumber> wanted_durable_{0};
  std::atomic<bool> is_open_{true};

  // A session's own threads never destroy it.
  mutable Mutex mutex_;
  Sessions sessions_ ASHLAR_GUARDED_BY(mutex_);

  Mutex wait_mutex_;  // taken before mutex_
  std::condition_variable changed_;
};

}  // namespace ashlar::redis
