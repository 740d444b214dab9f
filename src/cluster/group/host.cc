#include "cluster/group/host.h"

#include <algorithm>
#include <charconv>
#include <set>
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

Status write_shard_state(const GroupContext& context, const std::string& folder,
                         const ShardState& state) {
  ASHLAR_TRY_ASSIGN(auto database, context.open_provisionally(folder));
  ASHLAR_TRY(state.store(*database));
  return Database::close(std::move(database));
}

Host::Host(const GroupContext& context, const raft::BridgeLibrary& bridge, GroupDriver* driver,
           Hooks hooks)
    : context_(context),
      driver_(*driver),
      hooks_(std::move(hooks)),
      machine_(context, bridge, driver, {hooks_.replica_is_missing, hooks_.tick}) {}

Host::~Host() {
  static_cast<void>(close_all().ok());  // the engines log a failure
}

Status Host::close_all() {
  machine_.close();
  std::map<GroupId, std::shared_ptr<Replica>> hosted;
  {
    const Locked lock(mutex_);
    hosted.swap(hosted_);
  }
  Status first;
  for (const auto& [group, each] : hosted) {
    Status closed = each->close();
    if (first.ok() && !each->is_damaged()) first = std::move(closed);
  }
  if (!hosted.empty()) context_.space.refill();
  return first;
}

std::shared_ptr<Replica> Host::find(GroupId group) const {
  const Locked lock(mutex_);
  const auto found = hosted_.find(group);
  return found == hosted_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<Replica>> Host::all() const {
  std::vector<std::shared_ptr<Replica>> replicas;
  const Locked lock(mutex_);
  replicas.reserve(hosted_.size());
  for (const auto& [group, each] : hosted_) replicas.push_back(each);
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
  context_.space.check();
  const Locked lock(change_mutex_);
  for (const GroupId group : groups) {
    Status opened;
    do {
      opened = open(group, std::ranges::count(eager, group) > 0);
    } while (opened.is(StatusCode::kNoSpace) && context_.space.release());
    ASHLAR_TRY(opened);
  }
  return {};
}

void Host::post(GroupId group, ReplicaId id, const RaftGroup::Task& task) {
  if (!driver_.post([this, group, id, task] { task(machine_.find(group, id)); })) task(nullptr);
}

void Host::offer_snapshot(const Envelope& envelope, const ShardState& state,
                          const RaftGroup::SnapshotDone& done) {
  post(envelope.group, envelope.to, [envelope, state, done](RaftGroup* group) {
    group == nullptr ? done(false) : group->offer_snapshot(envelope, state, done);
  });
}

void Host::snapshot_sent(const Envelope& envelope, bool has_arrived) {
  post(envelope.group, envelope.from, [to = envelope.to, has_arrived](RaftGroup* group) {
    if (group != nullptr) group->snapshot_sent(to, has_arrived);
  });
}

Replica::Hooks Host::hooks_for(GroupId group, ReplicaId id) {
  const auto has_proposal = [this, group, id] {
    post(group, id, [](RaftGroup* running) {
      if (running != nullptr) running->take_proposal();
    });
  };
  const auto confirm_lead = [this, group, id](const Replica::ReadCallback& callback) {
    const bool is_posted = driver_.post([this, group, id, read = callback]() mutable {
      RaftGroup* const running = machine_.find(group, id);
      running == nullptr ? read(false) : running->confirm_lead(std::move(read));
    });
    if (!is_posted) callback(false);
  };
  const auto changed = [this] {
    driver_.post([this] { machine_.report_soon(); });
    hooks_.changed();
  };
  const auto defer = [this](const std::function<void()>& reply) {
    if (!driver_.post([this, reply] { driver_.run({Job::Kind::kReply, true, reply, [] {}}); }))
      reply();
  };
  const auto pass_mark = [this, group, id](const Request& request, const Respond& respond) {
    post(group, id, [request, respond](RaftGroup* running) {
      running == nullptr ? respond({Outcome::kLost}) : running->take_mark(request, respond);
    });
  };
  return {has_proposal, confirm_lead, changed, defer, hooks_.make_service, pass_mark};
}

// For a folder that a founding or a split has made.
Result<raft::LogRecord> Host::make_record(GroupId group, const ShardState* known) {
  ShardState state = known != nullptr ? *known : ShardState();
  if (known == nullptr) {
    ASHLAR_TRY_ASSIGN(const auto database, context_.open_provisionally(context_.folder_of(group)));
    ASHLAR_TRY_ASSIGN(state, ShardState::load(*database));
  }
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

Status Host::open(GroupId group, bool is_eager, const ShardState* known) {
  ASHLAR_TRY_ASSIGN(const std::optional<raft::LogRecord> stored, context_.log_store.record(group));
  if (stored && stored->is_removed) return context_.env.remove_tree(context_.folder_of(group));
  ASHLAR_TRY_ASSIGN(const raft::LogRecord record, stored ? *stored : make_record(group, known));
  const auto replica =
      std::make_shared<Replica>(context_, group, record.replica, hooks_for(group, record.replica));
  raft::GroupLog log(group, record);
  Status opened = replica->open(known != nullptr ? &known->shape.slots : nullptr);
  if (opened.ok()) opened = fit_log(replica->state(), &log);
  if (opened.is(StatusCode::kCorruption)) {
    replica->mark_damaged(opened);
  } else {
    ASHLAR_TRY(opened);
  }
  RaftGroup::Opened added{replica, std::move(log), std::bind_front(&Host::create_child, this),
                          opened.ok(), is_eager};
  const Locked lock(mutex_);
  driver_.post([this, added = std::move(added)]() mutable { machine_.add(std::move(added)); });
  hosted_[group] = replica;
  context_.replica_count = hosted_.size();
  return {};
}

Status Host::create(GroupId group, ReplicaId id) {
  const Locked lock(change_mutex_);
  if (find(group) != nullptr) return {};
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
  return open(child, is_leader, !old && !exists ? &state : nullptr);
}

void Host::remove(const std::shared_ptr<Replica>& replica) {
  const auto work = [this, replica] {
    const Status erased = erase(*replica);
    if (!erased.ok() && !erased.is(StatusCode::kBusy)) {
      context_.log(LogLevel::kWarning, "replica not removed", replica->group,
                   {"error", erased.to_string()});
    }
    const Locked lock(mutex_);
    leaving_.erase(replica->group);
    if (erased.ok()) hosted_.erase(replica->group);
    context_.replica_count = hosted_.size();
  };
  const Locked lock(mutex_);
  const auto listed = hosted_.find(replica->group);
  if (listed == hosted_.end() || listed->second != replica) return;
  if (!leaving_.insert(replica->group).second) return;
  driver_.post([this, group = replica->group, work] {
    machine_.remove(group, [this, work] { driver_.run({Job::Kind::kChore, false, work, [] {}}); });
  });
}

Status Host::erase(Replica& replica) {
  static_cast<void>(replica.close().ok());  // its data is not needed
  if (replica.is_receiving) return Status::busy("a snapshot is still arriving");
  raft::LogBatch batch;
  batch.remove_entries(replica.group, 0, UINT64_MAX);
  batch.put_record(replica.group, {.replica = replica.id, .is_removed = true});
  ASHLAR_TRY(context_.log_store.write(&batch));
  ASHLAR_TRY(context_.env.remove_tree(context_.folder_of(replica.group)));
  context_.log(LogLevel::kInfo, "replica removed", replica.group,
               {"replica", std::to_string(replica.id)});
  return {};
}

}  // namespace ashlar::cluster
