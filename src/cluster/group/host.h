// The replicas of this node: opens, creates and removes them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "cluster/group/raft_machine.h"

namespace ashlar::cluster {

// A replica is a folder and a LogRecord. A record without a folder is a replica that waits for a
// snapshot; a folder without a record was made by a founding or a split, and has never voted.
//
// Ownership: the driver outlives it, and runs no job or event once close_all() has begun.
// Threads:   any. The calls that return a Status use the disk.
class Host {
 public:
  struct Hooks {
    std::function<void(const Envelope&)> replica_is_missing;
    // After a change of a replica's shape or role, or of the meta group's data. Must not wait.
    std::function<void()> changed;
    std::function<void()> tick;
    Replica::MakeService make_service;
  };

  Host(const GroupContext& context, const raft::BridgeLibrary& bridge, GroupDriver* driver,
       Hooks hooks);
  ~Host();

  // Opens those that the node's folder has. The groups in `eager` campaign at once.
  Status open_all(const std::vector<GroupId>& eager);
  // Closes all databases.
  Status close_all();

  // Null if there is none.
  std::shared_ptr<Replica> find(GroupId group) const;
  std::vector<std::shared_ptr<Replica>> all() const;
  RaftMachine& machine() { return machine_; }
  GroupDriver& driver() { return driver_; }

  // Runs the task as an event, on the group if its replica here has this id. After the node has
  // stopped, the task runs at once, with null.
  void post(GroupId group, ReplicaId id, const RaftGroup::Task& task);
  // These post the RaftGroup events of the same names.
  void offer_snapshot(const Envelope& envelope, const ShardState& state,
                      const RaftGroup::SnapshotDone& done);
  void snapshot_sent(const Envelope& envelope, bool has_arrived);

  // Creates an empty one, unless the group has one here or has had one with that id or a later one.
  Status create(GroupId group, ReplicaId id);
  // Begins to remove it for good, with its data. If that fails it stays listed.
  void remove(const std::shared_ptr<Replica>& replica);

 private:
  Result<std::vector<GroupId>> list_groups();
  // `known` is the state that was just written to the folder.
  Status open(GroupId group, bool is_eager, const ShardState* known = nullptr)
      ASHLAR_REQUIRES(change_mutex_);
  Result<raft::LogRecord> make_record(GroupId group, const ShardState* known);
  Status fit_log(const ShardState& state, raft::GroupLog* log);
  Replica::Hooks hooks_for(GroupId group, ReplicaId id);
  Status create_child(Replica& parent, GroupId child, const ShardState& state, bool is_leader);
  Status erase(Replica& replica);

  const GroupContext& context_;
  GroupDriver& driver_;
  const Hooks hooks_;
  Mutex change_mutex_;  // one creation at a time
  mutable Mutex mutex_;
  std::map<GroupId, std::shared_ptr<Replica>> hosted_ ASHLAR_GUARDED_BY(mutex_);
  std::set<GroupId> leaving_ ASHLAR_GUARDED_BY(mutex_);  // their removal is under way
  RaftMachine machine_;
};

// The inverse of folder_name_of().
std::optional<GroupId> group_of_folder(std::string_view name);
// Writes the state of a database that no replica has open, or creates one with it.
Status write_shard_state(const GroupContext& context, const std::string& folder,
                         const ShardState& state);

}  // namespace ashlar::cluster
