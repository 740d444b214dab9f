// Reads the folder of a stopped node, for a recovery. It changes no data there.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/identity.h"
#include "raft/log_store.h"

namespace ashlar::cluster {

// What a survivor has of one shard.
struct ShardCopy {
  GroupId group = 0;
  ShardState state{};
  ReplicaId replica = 0;    // 0 if the copy has no Raft log, as a restored backup
  uint64_t base_index = 0;  // its log begins after this entry
  // Of its last entry, applied or not.
  uint64_t last_term = 0;
  uint64_t last_index = 0;
  uint64_t last_commit_us = 0;       // 0 if the log has no commit
  bool has_pending_members = false;  // an unapplied entry changes the members
};

// Threads: one.
class Survivor {
 public:
  // `options` has an Env. The folder may also hold only restored backups, as shard-N.
  //   kBusy  a server is running on the folder.
  static Result<std::unique_ptr<Survivor>> open(const std::string& folder, const Options& options);

  const std::string& folder() const { return folder_; }
  const std::optional<Identity>& identity() const { return identity_; }
  // The copies whose files verify.
  const std::vector<ShardCopy>& copies() const { return copies_; }
  // What was found damaged.
  const std::vector<std::string>& problems() const { return problems_; }
  uint64_t format_version() const { return format_version_; }
  Result<NodeTable> node_table() const;

  // Calls `visit` with the operations of each commit that the copy's log still has.
  Status for_each_commit(const ShardCopy& copy,
                         const std::function<Status(std::string_view)>& visit) const;
  // Creates the shard's folder in `destination`, and applies the rest of the log to it. That
  // includes entries that this node did not know to be committed, since the leader may have
  // acknowledged them. A split among the entries creates the new shard's folder too. Returns the
  // states of all.
  Result<std::map<GroupId, ShardState>> extract(const ShardCopy& copy,
                                                const std::string& destination) const;

 private:
  Survivor() = default;
  Result<std::unique_ptr<Database>> open_read_only(std::string_view name) const;
  Status open_log();
  Status add_copy(GroupId group);
  Status read_log(ShardCopy* copy) const;
  // Turns damage into one of problems().
  Status tolerate_damage(const Status& status);

  std::string folder_;
  Options options_;
  std::optional<Identity> identity_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<Database> log_database_;
  std::unique_ptr<raft::LogStore> log_;  // null if the folder has no sound log
  std::vector<ShardCopy> copies_;
  std::vector<std::string> problems_;
  uint64_t format_version_ = kBaselineFormat;
};

}  // namespace ashlar::cluster
