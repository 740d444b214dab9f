// Gives every shard the indexes that the meta group records, on the node that leads that group.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <set>
#include <thread>
#include <utility>

#include "base/mutex.h"
#include "cluster/front/cluster_view.h"
#include "cluster/front/index_records.h"

namespace ashlar::cluster {

// It compares the shards with the records whenever the records, the shards or their leaders change,
// and twice a minute. An index without a record, which an adopted or restored folder has brought
// along, gets one. A pass keeps no state that the next leader would need, and the next pass
// corrects what a deposed leader did.
//
// Threads: any.
class IndexKeeper {
 public:
  explicit IndexKeeper(const ClusterView* view);
  ~IndexKeeper();

 private:
  using Records = std::map<std::string, IndexRecord>;

  void work();
  // What calls for a pass when it changes; empty unless this node leads the meta group.
  std::vector<uint64_t> observe() const;
  // These three return true if they found nothing to change.
  Result<bool> pass();
  Result<bool> align_shard(const ShardView& shard, const Records& records);
  Result<bool> align_index(const ShardView& shard, const IndexRecord& record,
                           const IndexInfo* index);
  // False while it is built. Otherwise it may set the record's failure.
  Result<bool> judge_unique(const Topology& topology, IndexRecord* record);
  CallOptions call_options(const SlotRange& slots) const;

  const ClusterView& view_;
  const IndexRecords records_;
  // The stamps of unfinished rebuilds, and the shards that have begun them.
  std::set<std::pair<uint64_t, GroupId>> rebuilt_;
  Mutex mutex_;
  std::condition_variable stopped_;
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace ashlar::cluster
