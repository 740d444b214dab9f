// --cluster-shared-settings: the users and settings that all nodes have in common.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/shared_record.h"
#include "cluster/front/cluster_view.h"
#include "commands/core/command_table.h"
#include "env/serial_queue.h"

namespace ashlar::cluster {

// A higher version replaces a lower one, wherever they meet. So a node logs users in without a
// quorum, and a restored or recovered node brings its record into the new cluster.
//
// Threads: any that may wait.
class SharedSettings {
 public:
  // Takes over ACL SETUSER, ACL DELUSER and CONFIG SET.
  explicit SharedSettings(const ClusterView* view);

  // Before clients are served: applies the users in the file.
  Status load();
  // Once the node belongs to a cluster: follows its replica of the meta group.
  void start();

 private:
  // Returns the nodes that it has not reached, as text.
  Result<std::string> change(const redis::Call& call,
                             const std::function<Status(SharedRecord*)>& edit);
  Status change_users(redis::Call& call);
  Status change_settings(redis::Call& call);
  Status adopt(const SharedRecord& record);
  SharedRecord current();
  Status follow_meta();
  void poll();

  const ClusterView& view_;
  redis::ServerState& server_;
  const std::string path_;
  // poll()'s.
  uint64_t seen_index_ = 0;
  std::string logged_error_;
  Mutex mutex_;
  SharedRecord current_ ASHLAR_GUARDED_BY(mutex_);
  std::vector<SharedRecord::Setting> applied_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t stored_version_ ASHLAR_GUARDED_BY(mutex_) = 0;  // in the file
  SerialQueue queue_;
};

void add_shared_settings_commands(redis::CommandTable* table);
}  // namespace ashlar::cluster
