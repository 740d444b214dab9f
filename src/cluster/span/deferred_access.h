// ASH.BEGIN DEFERRED: reads one consistent state, but asks only the shards of its keys.
#pragma once

#include "cluster/span/cuts.h"
#include "cluster/span/shard_access.h"

namespace ashlar::cluster {

// Its reads are all true at one *moment*, when it last took a snapshot of a shard. If that cannot
// be kept up, it fails with a conflict before it shows anything else.
//
// [DEFER-1] After it has taken a snapshot, it checks that its earlier reads are unchanged.
// [DEFER-2] At an older snapshot it reads only what is unchanged since.
// [DEFER-3] Both wait for the locks of those keys, and confirm the leader.
// [DEFER-4] A key that has expired since, by its shard's clock, counts as changed.
//
// For a prefix without a hash tag, or after many calls, it moves to a cut in the same way.
class DeferredAccess final : public CutAccess {
 public:
  struct Parts {
    Coordinator& coordinator;
    Cuts& cuts;
    std::function<bool()> is_cancelled;
    uint64_t now_ms = 0;  // of the cluster's clock
    bool is_read_only = false;
  };

  // The topology must be complete.
  DeferredAccess(Parts parts, std::shared_ptr<const Topology> topology);

  uint64_t now_ms() const override { return now_ms_; }
  Status claim(const LockSet& locks, const std::vector<std::string>& keys) override;
  Result<const Cut*> cut_for_query(std::string_view prefix) override;
  Status note_query(std::string_view prefix, QueryReads* reads) override;

 private:
  Responses send(ByShard<Request> requests) override;
  // Before the keys and ranges are read. The answers may have the keys' rows.
  Result<ByShard<Response>> admit(const ByShard<Request>& reads);
  // As admit(), but it keeps its snapshots, so it may also follow the reads.
  Result<ByShard<Response>> pin_or_check(const ByShard<Request>& reads);
  Result<ByShard<Response>> peek(ByShard<Request> requests);
  Status check_earlier_reads();
  Status move_to_cut();
  LockSet locks_on(int shard) const;
  Status fail_on(const Status& status);

  const Parts parts_;
  uint64_t now_ms_;
  std::shared_ptr<Cut> pinned_;  // of some shards; null once it reads at a cut
  ByShard<Request> earlier_;     // the keys and ranges that it has read there
  std::size_t effort_ = 0;
  // The shard whose snapshot is of the moment, or -1, and the locks that were free then.
  int newest_ = -1;
  LockSet passed_;
};

}  // namespace ashlar::cluster
