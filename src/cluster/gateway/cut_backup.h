// ASH.CLUSTER BACKUP at a cut, and the marks by which a restore finds the shards' backups of one
// cut.
//
// kBeginBackup without a cut has each leader open its backup folder, which may take any time. While
// all shards are paused, a second one fixes the moment of the backup without that folder. Once the
// cut is confirmed, kFinishBackup waits for the copying and writes the shard's mark
// (care/cut_marks.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/front/cluster_view.h"
#include "commands/core/command_table.h"
#include "env/worker_pool.h"

namespace ashlar::cluster {

// The leaders' side.
//
// Threads: any.
class ShardBackups {
 public:
  explicit ShardBackups(const ClusterView* view);
  ~ShardBackups();

  // Does not wait. An answer has_more if the request has to be repeated.
  void serve(const std::shared_ptr<Replica>& replica, const Request& request,
             const Respond& respond);

 private:
  struct Running;

  // Null while an earlier backup is being copied.
  std::shared_ptr<Running> open(const std::shared_ptr<Replica>& replica);
  Response begin(const std::shared_ptr<Replica>& replica, const Request& request);
  void run(const Replica& replica, Running* backup);
  Response finish(const Replica& replica, const Request& request);

  const ClusterView& view_;
  Mutex mutex_;
  std::map<GroupId, std::shared_ptr<Running>> newest_ ASHLAR_GUARDED_BY(mutex_);
  std::atomic<bool> is_stopping_{false};
  WorkerPool pool_;
};

void add_cut_backup(redis::CommandTable* table);

// Restores the newest cut of which `backup_folders` have all shards into the new `folder`, from
// which a cluster can then be founded. A `cut` other than 0 names the one to take. Returns a
// report.
Result<std::string> restore_cut(Env& env, const std::vector<std::string>& backup_folders,
                                const std::string& folder, uint64_t cut, std::string* warning);

}  // namespace ashlar::cluster
