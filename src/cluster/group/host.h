// The replicas of this node: opens, creates and removes them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/group/snapshots.h"

namespace ashlar::cluster {

// A replica is a folder and a LogRecord. A record without a folder is a replica that waits for a
// snapshot; a folder without a record was made by a founding or a split, and has never voted.
//
// Threads: any.
class Host {
 public:
  struct Hooks {
    std::function<void(const Envelope&)> replica_is_missing;
    // After a change of a replica's shape or role, or of the meta group's data. Must not wait.
    std::function<void()> changed;
  };

  Host(const NodeContext& context, const raft::BridgeLibrary& bridge, Transport* transport,
       Dialer* dialer, Hooks hooks);
  ~Host();

  // Opens those that the node's folder has. The groups in `eager` campaign at once.
  Status open_all(const std::vector<GroupId>& eager);
  // Stops Raft, and closes all databases. The dialer has to be stopped first.
  Status close_all();

  // Null if there is none.
  std::shared_ptr<Replica> find(GroupId group) const;
  std::vector<std::shared_ptr<Replica>> all() const;
  RaftLoop& loop() { return loop_; }

  // Creates an empty one, unless the group has one here or has had one with that id or a later one.
  Status create(GroupId group, ReplicaId id);
  // For good, with its data.
  Status remove(const Replica& replica);

 private:
  struct Hosted {
    std::shared_ptr<Replica> replica;
    std::unique_ptr<Applier> applier;
  };

  Result<std::vector<GroupId>> list_groups();
  Status open(GroupId group, bool is_eager) ASHLAR_REQUIRES(change_mutex_);
  Result<raft::LogRecord> make_record(GroupId group);
  Status fit_log(const ShardState& state, raft::GroupLog* log);
  Replica::Hooks hooks_for(GroupId group, ReplicaId id);
  Status create_child(Replica& parent, GroupId child, const ShardState& state, bool is_leader);

  const NodeContext& context_;
  const Hooks hooks_;
  Mutex change_mutex_;  // one creation at a time; never held while an applier is stopped
  bool is_closed_ ASHLAR_GUARDED_BY(change_mutex_) = false;
  mutable Mutex mutex_;
  std::map<GroupId, Hosted> hosted_ ASHLAR_GUARDED_BY(mutex_);
  std::unique_ptr<SnapshotSender> snapshots_;
  RaftLoop loop_;
};

// The inverse of folder_name_of().
std::optional<GroupId> group_of_folder(std::string_view name);
// Writes the state of a database that no replica has open, or creates one with it.
Status write_shard_state(const NodeContext& context, const std::string& folder,
                         const ShardState& state);

}  // namespace ashlar::cluster
