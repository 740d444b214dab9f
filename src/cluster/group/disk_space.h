// Keeps a node's shards readable, and their keys deletable, when its disk is full.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/mutex.h"
#include "cluster/group/node_log.h"
#include "cluster/model/directory.h"
#include "db/engine.h"

namespace ashlar::cluster {

// Whether the node, which may be null, is alive and says that its disk is full.
bool reports_full_disk(const NodeView* node);

// An entry cannot be refused once it is proposed, and one that does not fit holds up all later
// ones, deletions included.
//
// [SPACE-1] A leader refuses a growing commit before proposing it, while the disks still have a
//           margin for the entries in flight.
// [SPACE-2] A reserve file holds space for votes, deletions and restarts, in case another program
//           fills the disk. The disk counts as full until the file has its size again.
// [SPACE-3] A follower that its quorum does not need stops taking entries while it still has room
//           for a small snapshot. Later deletions reach it with such a snapshot.
//
// Threads: any. Only check(), release(), refill() and admit_snapshot() use the disk.
class DiskSpace {
 public:
  // `folder` is the node's data directory.
  DiskSpace(Env& env, std::string folder, NodeLog log);

  // Measures the free space and resizes the reserve. Returns whether is_full() has changed since
  // the last call.
  bool check();
  // Gives up half of the reserve for a write that has failed with kNoSpace. False if none is left.
  bool release();
  // Takes space that the closed databases have given up, for the next start.
  void refill();

  bool is_full() const { return is_full_; }
  // For NodeReport::problem, by which other nodes learn of it. Empty unless is_full().
  std::string problem() const;
  // The size above which a group truncates its Raft log, on a node with so many replicas.
  uint64_t log_limit(uint64_t configured_bytes, std::size_t replicas) const;

  // [SPACE-1] Decides on a commit of a group that this node leads.
  //   kNoSpace  the commit does not shrink the data, and the group's disks lack room.
  //   TRYAGAIN  only this node lacks room, and is about to hand the group over.
  Status admit(const Engine& engine, const Commit& commit, GroupId group, const Topology& topology);
  // [SPACE-3] Whether a follower takes entries of this size. A refusal makes the disk count as
  // full.
  bool admit_entries(uint64_t bytes, GroupId group, ReplicaId follower, const Directory& directory);
  // [SPACE-3] Gives up as much of the reserve as a snapshot needs, or returns kNoSpace.
  // `replaced_bytes` is the size of the database that the snapshot replaces.
  Status admit_snapshot(uint64_t bytes, uint64_t replaced_bytes);

 private:
  uint64_t margin_bytes() const;
  uint64_t wanted_reserve_bytes(uint64_t room_bytes) const;
  void try_to_recover(uint64_t room_bytes) ASHLAR_REQUIRES(mutex_);
  void grow_reserve(uint64_t kept_free_bytes) ASHLAR_REQUIRES(mutex_);
  Status resize_reserve(uint64_t bytes) ASHLAR_REQUIRES(mutex_);
  void set_full(bool is_full) ASHLAR_REQUIRES(mutex_);

  Env& env_;
  const std::string folder_;
  const NodeLog log_;
  std::atomic<uint64_t> volume_bytes_;
  // At the last check, and what the commits admitted since then will take.
  std::atomic<uint64_t> free_bytes_{UINT64_MAX};
  std::atomic<uint64_t> admitted_bytes_{0};
  std::atomic<bool> is_full_{false};
  // The free space and the reserve at the last check, less kept_bytes_, and what followers
  // have taken since then.
  std::atomic<uint64_t> spendable_bytes_{UINT64_MAX};
  std::atomic<uint64_t> followed_bytes_{0};
  std::atomic<bool> has_refused_entries_{false};  // since the last check

  Mutex mutex_;
  uint64_t reserve_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t kept_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;  // for a snapshot
  uint64_t next_recovery_ns_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool was_full_ ASHLAR_GUARDED_BY(mutex_) = false;
};

}  // namespace ashlar::cluster
