// The backups that SAVE and BGSAVE add to the backup folder, one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "care/backup.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// The backup folder; in a cluster, the shard's folder in it. The caller has a lease.
std::string backup_folder_of(const ServerState& state, const Shard& shard);
// Adds a backup to that folder, and logs the outcome. Errors are those of commands. With
// hooks it does not flush first.
Result<BackupInfo> back_up_shard(const ServerState& state, const Shard& shard,
                                 const BackupHooks& hooks = {});

// A cluster's node backs up the shards that it leads.
//
// Ownership: the state's database must stay open until this is destroyed.
// Threads:   any.
class Backups {
 public:
  struct Progress {
    bool is_running = false;
    bool has_failed = false;       // the last one
    uint64_t failed = 0;           // since the server started
    uint64_t completed = 0;        // since the server started
    int64_t last_success_s = 0;    // since 1970; at first the time when the server started
    int64_t last_duration_s = -1;  // -1: none has ended
    uint64_t started_ns = 0;       // of the running one; see steady_ns()
    uint64_t writes = 0;           // ServerCounters::writes when the last good one began
  };

  explicit Backups(const ServerState* state);
  // Waits for a running backup.
  ~Backups();

  // Both fail while another backup is running.
  Status save();
  Status save_in_background();

  // Records the outcome of a backup of the whole cluster.
  void note(bool has_succeeded, int64_t duration_s);
  Progress progress() const;

 private:
  Status begin() ASHLAR_REQUIRES(mutex_);
  void record(bool has_succeeded, int64_t duration_s, uint64_t writes) ASHLAR_REQUIRES(mutex_);
  Status run(const std::vector<std::shared_ptr<Shard>>& shards);

  const ServerState& state_;
  mutable Mutex mutex_;
  Progress progress_ ASHLAR_GUARDED_BY(mutex_);
  std::thread thread_;  // replaced under the mutex
};

}  // namespace ashlar::redis
