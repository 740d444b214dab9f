#include "cluster/control/survivor.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "cluster/group/entry.h"
#include "cluster/group/host.h"
#include "cluster/group/shard_clock.h"
#include "replication/commit_transfer.h"
#include "version/file_names.h"

namespace ashlar::cluster {
namespace {

EntryData data_of_entry(const raft::LogEntry& entry) {
  return entry.changes_members ? EntryData() : EntryData::decode(entry.data);
}

// Applies log entries to a copy of a shard, which is thrown away after a crash.
struct LogReplay {
  Status apply(const raft::LogEntry& entry) {
    const EntryData data = data_of_entry(entry);
    if (data.kind == Proposed::kNone || data.kind == Proposed::kPurged) return {};
    if (data.kind == Proposed::kSplit) return split(data.body);
    if (data.kind != Proposed::kCommit)
      return Status::unsupported("the Raft log has an entry of a newer version");
    replication::CommitCopy commit(database);
    ASHLAR_TRY(commit.add(data.body));
    Engine& engine = DatabaseInternals::engine(database);
    ASHLAR_TRY(clock.prepare(engine, &commit, &states[group]));  // [CLOCK-3]
    ASHLAR_TRY(commit.write());
    clock.applied(engine, states[group]);
    return {};
  }

  Status split(std::string_view body) {
    ByteReader in(body);
    const auto child = static_cast<GroupId>(in.varint());
    const auto first_slot = static_cast<int>(std::min<uint64_t>(in.varint(), kSlotCount));
    Shape& shape = states[group].shape;
    if (!shape.slots.contains(first_slot) || first_slot == shape.slots.first) return {};
    shape.has_foreign_keys = true;
    states[child] = states[group];
    states[child].shape.slots.first = first_slot;
    shape.slots.last = first_slot - 1;
    return DatabaseInternals::engine(database).checkpoint(
        join_path(destination, folder_name_of(child)));
  }

  Database& database;
  ShardClock& clock;
  const std::string& destination;
  GroupId group = 0;
  std::map<GroupId, ShardState> states;
};

}  // namespace

Result<std::unique_ptr<Survivor>> Survivor::open(const std::string& folder,
                                                 const Options& options) {
  std::unique_ptr<Survivor> survivor(new Survivor());
  survivor->folder_ = folder;
  survivor->options_ = options;
  ASHLAR_TRY_ASSIGN(const auto entries, options.env->list(folder));
  if (Result<Identity> stored = Identity::load(*options.env, folder);
      !stored.status().is(StatusCode::kNotFound)) {
    ASHLAR_TRY_ASSIGN(survivor->identity_, std::move(stored));
    ASHLAR_TRY(survivor->tolerate_damage(survivor->open_log()));
  }
  for (const DirectoryEntry& entry : entries) {
    const GroupId group = group_of_folder(entry.name).value_or(kMetaGroup);
    if (group != kMetaGroup) ASHLAR_TRY(survivor->tolerate_damage(survivor->add_copy(group)));
  }
  return survivor;
}

Status Survivor::tolerate_damage(const Status& status) {
  if (!status.is(StatusCode::kCorruption) && !status.is(StatusCode::kNotFound)) return status;
  problems_.emplace_back(status.message());
  return {};
}

Result<std::unique_ptr<Database>> Survivor::open_read_only(std::string_view name) const {
  Options options = options_;
  options.read_only = true;
  return Database::open(join_path(folder_, name), options);
}

Status Survivor::open_log() {
  // A folder on a read-only mount cannot be locked.
  auto lock = options_.env->lock(join_path(join_path(folder_, kRaftLogFolderName), kLockFileName));
  if (lock.status().is(StatusCode::kBusy))
    return Status::busy(folder_ + " is in use; stop its server first");
  if (lock.ok()) lock_ = std::move(*lock);
  ASHLAR_TRY_ASSIGN(log_database_, open_read_only(kRaftLogFolderName));
  Engine& engine = DatabaseInternals::engine(*log_database_);
  format_version_ = engine.format_version();
  log_ = std::make_unique<raft::LogStore>(engine);
  return {};
}

Result<NodeTable> Survivor::node_table() const {
  ASHLAR_TRY_ASSIGN(const auto meta, open_read_only(folder_name_of(kMetaGroup)));
  ASHLAR_TRY_ASSIGN(const std::string bytes, meta->get(kNodeTableKey));
  return NodeTable::decode(bytes);
}

Status Survivor::add_copy(GroupId group) {
  ASHLAR_TRY_ASSIGN(const auto database, open_read_only(folder_name_of(group)));
  ASHLAR_TRY_ASSIGN(const ShardState state, ShardState::load(*database));
  if (state.shape.slots.empty()) return {};  // the replica was waiting for its first snapshot
  const Engine& engine = DatabaseInternals::engine(*database);
  VerifyFindings findings;
  ASHLAR_TRY(engine.verify([](uint64_t /*done*/, uint64_t /*total*/) { return true; }, &findings));
  if (!findings.problems.empty()) return Status::corruption(findings.problems.front());
  format_version_ = std::max(format_version_, engine.format_version());
  ShardCopy copy{.group = group,
                 .state = state,
                 .last_term = state.applied_term,
                 .last_index = state.applied_index};
  copies_.push_back(copy);  // it is of use even if its log is damaged
  ASHLAR_TRY(read_log(&copy));
  copies_.back() = std::move(copy);
  return {};
}

Status Survivor::read_log(ShardCopy* copy) const {
  if (log_ == nullptr) return {};
  ASHLAR_TRY_ASSIGN(const std::optional<raft::LogRecord> record, log_->record(copy->group));
  const ShardState& state = copy->state;
  if (!record || record->is_removed || record->base_index > state.applied_index) return {};
  copy->replica = record->replica;
  copy->base_index = record->base_index;
  // After a crash during the installation of a snapshot, the log does not continue the database.
  bool continues =
      record->base_index == state.applied_index && record->base_term == state.applied_term;
  return log_->scan(copy->group, record->base_index + 1, [&](const raft::LogEntry& entry) {
    if (entry.index == state.applied_index) continues = entry.term == state.applied_term;
    if (entry.index > state.applied_index) {
      if (!continues) return Status();
      copy->last_term = entry.term;
      copy->last_index = entry.index;
      copy->has_pending_members = copy->has_pending_members || entry.changes_members;
    }
    const EntryData data = data_of_entry(entry);
    Operation first;
    std::size_t used = 0;
    if (data.kind == Proposed::kCommit &&
        decode_operation_into(&first, data.body, &used, false).ok())
      copy->last_commit_us = first.timestamp_us;
    return Status();
  });
}

Status Survivor::for_each_commit(const ShardCopy& copy,
                                 const std::function<Status(std::string_view)>& visit) const {
  if (copy.replica == 0) return {};
  return log_->scan(copy.group, copy.base_index + 1, [&](const raft::LogEntry& entry) {
    const EntryData data = data_of_entry(entry);
    return data.kind == Proposed::kCommit && entry.index <= copy.last_index &&
                   entry.term <= copy.last_term
               ? visit(data.body)
               : Status();
  });
}

Result<std::map<GroupId, ShardState>> Survivor::extract(const ShardCopy& copy,
                                                        const std::string& destination) const {
  const std::string name = folder_name_of(copy.group);
  {
    ASHLAR_TRY_ASSIGN(const auto source, open_read_only(name));
    ASHLAR_TRY(DatabaseInternals::engine(*source).checkpoint(join_path(destination, name)));
  }
  ASHLAR_TRY_ASSIGN(auto database,
                    DatabaseInternals::open_follower(join_path(destination, name), options_));
  ClusterClock cluster_clock(*options_.env, {});
  ShardClock clock(cluster_clock);
  LogReplay replay{*database, clock, destination, copy.group, {{copy.group, copy.state}}};
  if (copy.last_index > copy.state.applied_index) {
    ASHLAR_TRY(log_->scan(copy.group, copy.state.applied_index + 1,
                          [&](const raft::LogEntry& entry) { return replay.apply(entry); }));
  }
  ASHLAR_TRY(Database::close(std::move(database)));
  return std::move(replay.states);
}

}  // namespace ashlar::cluster
