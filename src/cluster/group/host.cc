#include "cluster/group/host.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <thread>
#include <utility>

#include "api/database_internals.h"

namespace ashlar::cluster {
namespace {

// Of a child's folder, until it is complete.
constexpr std::string_view kUnfinishedSuffix = ".new";

}  // namespace

std::optional<GroupId> group_of_folder(std::string_view name) {
  GroupId group = kMetaGroup;
  const std::string_view digits = name.substr(name.find('-') + 1);
  std::from_chars(digits.begin(), digits.end(), group);
  return name == folder_name_of(group) ? std::optional(group) : std::nullopt;
}

Status write_shard_state(const NodeContext& context, const std::string& folder,
                         const ShardState& state) {
  ASHLAR_TRY_ASSIGN(auto database, context.open_provisionally(folder));
  ASHLAR_TRY(state.store(*database));
  return Database::close(std::move(database));
}

Host::Host(const NodeContext& context, const raft::BridgeLibrary& bridge, Transport* transport,
           Dialer* dialer, Hooks hooks)
    : context_(context),
      hooks_(std::move(hooks)),
      snapshots_(std::make_unique<SnapshotSender>(
          context, dialer,
          [this](const Envelope& envelope, bool has_arrived) {
            loop_.post(envelope.group, envelope.from, [envelope, has_arrived](RaftGroup* group) {
              if (group != nullptr) group->snapshot_sent(envelope.to, has_arrived);
            });
          })),
      loop_(context, bridge, transport,
            {hooks_.replica_is_missing, [this](const auto& replica, const Envelope& envelope) {
               snapshots_->add(replica, envelope);
             }}) {}

Host::~Host() {
  static_cast<void>(close_all().ok());  // the engines log a failure
}

Status Host::close_all() {
  loop_.stop();
  snapshots_.reset();
  {
    const Locked lock(change_mutex_);
    is_closed_ = true;
  }
  std::map<GroupId, Hosted> hosted;
  {
    const Locked lock(mutex_);
    hosted.swap(hosted_);
  }
  for (auto& [group, each] : hosted) each.applier.reset();
  Status first;
  for (const auto& [group, each] : hosted) {
    Status closed = each.replica->close();
    if (first.ok() && !each.replica->is_damaged()) first = std::move(closed);
  }
  return first;
}

std::shared_ptr<Replica> Host::find(GroupId group) const {
  const Locked lock(mutex_);
  const auto found = hosted_.find(group);
  return found == hosted_.end() ? nullptr : found->second.replica;
}

std::vector<std::shared_ptr<Replica>> Host::all() const {
  std::vector<std::shared_ptr<Replica>> replicas;
  const Locked lock(mutex_);
  replicas.reserve(hosted_.size());
  for (const auto& [group, each] : hosted_) replicas.push_back(each.replica);
  return replicas;
}

Result<std::vector<GroupId>> Host::list_groups() {
  ASHLAR_TRY_ASSIGN(const std::vector<GroupId> recorded, context_.log_store.groups());
  std::set<GroupId> groups(recorded.begin(), recorded.end());
  ASHLAR_TRY_ASSIGN(const auto entries, context_.env.list(context_.server.settings.dir));
  for (const DirectoryEntry& entry : entries) {
    if (const std::optional<GroupId> group = group_of_folder(entry.name)) groups.insert(*group);
  }
  return std::vector<GroupId>(groups.begin(), groups.end());
}

Status Host::open_all(const std::vector<GroupId>& eager) {
  ASHLAR_TRY_ASSIGN(const std::vector<GroupId> groups, list_groups());
  const Locked lock(change_mutex_);
  for (const GroupId group : groups) ASHLAR_TRY(open(group, std::ranges::count(eager, group) > 0));
  return {};
}

Replica::Hooks Host::hooks_for(GroupId group, ReplicaId id) {
  return {
      .has_proposal =
          [this, group, id] {
            loop_.post(
                group, id,
                [](RaftGroup* running) {
                  if (running != nullptr) running->take_proposal();
                },
                true);
          },
      .confirm_lead =
          [this, group, id](Replica::ReadCallback callback) {
            loop_.post(
                group, id,
                [callback = std::move(callback)](RaftGroup* running) {
                  running == nullptr ? callback(false) : running->confirm_lead(callback);
                },
                true);
          },
      .changed =
          [this] {
            loop_.report_soon();
            hooks_.changed();
          },
  };
}

// For a folder that a founding or a split has made.
Result<raft::LogRecord> Host::make_record(GroupId group) {
  ASHLAR_TRY_ASSIGN(const auto database, context_.open_provisionally(context_.folder_of(group)));
  ASHLAR_TRY_ASSIGN(const ShardState state, ShardState::load(*database));
  const raft::LogRecord record{.replica = state.shape.members.on_node(context_.identity.node),
                               .term = state.applied_term,
                               .commit = state.applied_index,
                               .base_index = state.applied_index,
                               .base_term = state.applied_term};
  if (record.replica == 0) {
    return Status::invalid_argument(context_.folder_of(group) +
                                    " is not one of this node's replicas; move it away");
  }
  raft::LogBatch batch;
  batch.put_record(group, record);
  ASHLAR_TRY(context_.log_store.write(&batch));
  return record;
}

// After a crash during the installation of a snapshot, the database is ahead of the log.
Status Host::fit_log(const ShardState& state, raft::GroupLog* log) {
  ASHLAR_TRY(log->load(context_.log_store));
  if (state.applied_index + 1 < log->first_index()) {
    return Status::corruption("the database lacks entries that the Raft log no longer has");
  }
  if (state.applied_index <= log->last_index() &&
      log->term_of(state.applied_index) == state.applied_term)
    return {};
  raft::LogBatch batch;
  log->restart_after(state.applied_index, state.applied_term, &batch);
  return context_.log_store.write(&batch);
}

Status Host::open(GroupId group, bool is_eager) {
  ASHLAR_TRY_ASSIGN(const std::optional<raft::LogRecord> stored, context_.log_store.record(group));
  if (stored && stored->is_removed) return context_.env.remove_tree(context_.folder_of(group));
  ASHLAR_TRY_ASSIGN(const raft::LogRecord record, stored ? *stored : make_record(group));
  Hosted hosted{
      std::make_shared<Replica>(context_, group, record.replica, hooks_for(group, record.replica)),
      nullptr};
  auto log = std::make_unique<raft::GroupLog>(group, record);
  Status opened = hosted.replica->open();
  if (opened.ok()) opened = fit_log(hosted.replica->state(), log.get());
  if (opened.is(StatusCode::kCorruption)) {
    hosted.replica->mark_damaged(opened);
  } else {
    ASHLAR_TRY(opened);
    hosted.applier = std::make_unique<Applier>(context_, hosted.replica.get(),
                                               std::bind_front(&Host::create_child, this));
  }
  const Locked lock(mutex_);
  loop_.add(hosted.replica, hosted.applier.get(), std::move(log), is_eager);
  hosted_[group] = std::move(hosted);
  return {};
}

Status Host::create(GroupId group, ReplicaId id) {
  const Locked lock(change_mutex_);
  if (is_closed_ || find(group) != nullptr) return {};
  ASHLAR_TRY_ASSIGN(const std::optional<raft::LogRecord> old, context_.log_store.record(group));
  // An earlier attempt may have failed after it wrote the record.
  if (old && !old->is_removed) return open(group, false);
  if (old && old->replica >= id) return {};
  ASHLAR_TRY(context_.env.remove_tree(context_.folder_of(group)));
  ASHLAR_TRY(context_.env.remove_tree(context_.folder_of(group) + std::string(kUnfinishedSuffix)));
  ASHLAR_TRY(context_.env.sync_folder(context_.server.settings.dir));
  raft::LogBatch batch;
  batch.put_record(group, {.replica = id});
  ASHLAR_TRY(context_.log_store.write(&batch));
  context_.log(LogLevel::kInfo, "replica created", group, {"replica", std::to_string(id)});
  return open(group, false);
}

Status Host::create_child(Replica& parent, GroupId child, const ShardState& state, bool is_leader) {
  const Locked lock(change_mutex_);
  if (is_closed_) return Status::busy("the node is stopping");
  if (find(child) != nullptr) return {};
  const std::string folder = context_.folder_of(child);
  ASHLAR_TRY_ASSIGN(const std::optional<raft::LogRecord> old, context_.log_store.record(child));
  ASHLAR_TRY_ASSIGN(const bool exists, context_.env.exists(folder));
  if (!old && !exists) {
    if (state.shape.members.on_node(context_.identity.node) == 0) return {};
    const std::string unfinished = folder + std::string(kUnfinishedSuffix);
    ASHLAR_TRY(context_.env.remove_tree(unfinished));
    ASHLAR_TRY(parent.shard->engine().checkpoint(unfinished, CheckpointLog::kWithBacklog));
    ASHLAR_TRY(write_shard_state(context_, unfinished, state));
    ASHLAR_TRY(context_.env.rename(unfinished, folder));
    context_.log(LogLevel::kInfo, "shard split", parent.group,
                 {"new_shard", std::to_string(child)});
  }
  ASHLAR_TRY(context_.env.sync_folder(context_.server.settings.dir));
  return open(child, is_leader);
}

Status Host::remove(const Replica& replica) {
  loop_.remove(replica.group);
  Hosted hosted;
  {
    const Locked lock(mutex_);
    Hosted& listed = hosted_.at(replica.group);
    hosted = {listed.replica, std::move(listed.applier)};
  }
  hosted.applier.reset();
  static_cast<void>(hosted.replica->close().ok());  // its data is not needed
  while (replica.is_receiving) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  // If this fails it stays listed, and is removed again.
  raft::LogBatch batch;
  batch.remove_entries(replica.group, 0, UINT64_MAX);
  batch.put_record(replica.group, {.replica = replica.id, .is_removed = true});
  ASHLAR_TRY(context_.log_store.write(&batch));
  ASHLAR_TRY(context_.env.remove_tree(context_.folder_of(replica.group)));
  context_.log(LogLevel::kInfo, "replica removed", replica.group,
               {"replica", std::to_string(replica.id)});
  const Locked lock(mutex_);
  hosted_.erase(replica.group);
  return {};
}

}  // namespace ashlar::cluster
