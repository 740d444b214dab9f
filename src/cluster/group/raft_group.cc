#include "cluster/group/raft_group.h"

#include <algorithm>
#include <utility>

namespace ashlar::cluster {
namespace {

constexpr uint64_t kTicksPerEagerCampaign = 3;
constexpr uint64_t kTicksPerChore = 10;
// A member has caught up if it lacks no more of the log than this.
constexpr uint64_t kCaughtUpBytes = uint64_t{1} << 20;
// While a member needs it, the log may grow to so many times its usual limit.
constexpr uint64_t kLogGrowthForMembers = 4;
constexpr uint64_t kLeastLogForSnapshots = uint64_t{512} << 20;

}  // namespace

RaftGroup::RaftGroup(Parts parts, std::shared_ptr<Replica> replica, Applier* applier,
                     std::unique_ptr<raft::GroupLog> log, bool is_eager)
    : parts_(std::move(parts)),
      replica_(std::move(replica)),
      applier_(applier),
      log_(std::move(log)),
      reads_(parts_.context.env.random()),
      term_(log_->record().term),
      eager_term_(is_eager ? term_ : UINT64_MAX) {
  replica_->raft_progress.term = term_;
  if (applier_ == nullptr) return;
  const auto applied = [this] {
    ShardState state = replica_->state();
    return raft::Applied{state.applied_index, state.applied_term, std::move(state.shape.members)};
  };
  node_ = std::make_unique<raft::RaftNode>(raft::RaftNode::Parts{
      parts_.bridge, parts_.context.log_store, replica_->group, *log_, applied});
  if (is_eager) node_->campaign();
}

RaftGroup::~RaftGroup() {
  stop_serving();
  if (snapshot_done_) snapshot_done_(is_installing_);
}

void RaftGroup::stop_serving() {
  replica_->leadership.grant(granted_term_ = 0);
  reads_.fail();
}

void RaftGroup::check_failure() {
  if (node_ == nullptr || node_->failure().ok()) return;
  replica_->mark_damaged(node_->failure());
  leader_ = 0;
  stop_serving();
}

ReplicaReport RaftGroup::report() {
  ShardState state = replica_->state();
  ReplicaReport report{
      replica_->group,        replica_->id,           term_, replica_->leadership.serves(),
      replica_->is_damaged(), std::move(state.shape), {},    state.applied_index};
  if (node_ == nullptr || !node_->failure().ok()) report.term = 0;
  if (replica_->is_receiving) {
    report.copied_bytes = replica_->transfer.done_bytes;
    report.total_bytes = replica_->transfer.total_bytes;
  }
  if (!is_running() || !leads()) return report;
  for (const raft::MemberProgress& member : node_->progress()) {
    // After a lost connection Raft probes a member until the next write, even if it lacks nothing.
    if (member.last_index == log_->last_index() || member.id == replica_->id ||
        (member.is_replicating && member.last_index + 1 >= log_->first_index() &&
         log_->bytes_from(member.last_index + 1) <= kCaughtUpBytes)) {
      report.caught_up.push_back(member.id);
    }
  }
  return report;
}

void RaftGroup::tick() {
  if (!is_running()) return;
  grant();  // after stop_serving(), in case that no other member causes any work
  node_->tick(may_campaign());
  ++ticks_;
  if (term_ == eager_term_ && leader_ == 0 && ticks_ % kTicksPerEagerCampaign == 0 &&
      may_campaign()) {
    node_->campaign();
  }
  if (leads() && !may_campaign() && ticks_ % kTicksPerChore == 0) hand_over();
  truncate_log();
}

void RaftGroup::step(const Envelope& envelope, std::string_view message) {
  if (is_running()) node_->step(envelope.from, message, may_campaign());
}

void RaftGroup::offer_snapshot(const Envelope& envelope, const ShardState& state,
                               SnapshotDone done) {
  if (!is_running() || snapshot_done_) return done(false);
  offered_slots_ = state.shape.slots;
  snapshot_done_ = std::move(done);
  node_->step_snapshot(envelope.from, envelope.term,
                       {state.applied_index, state.applied_term, state.shape.members});
}

void RaftGroup::snapshot_sent(ReplicaId to, bool has_arrived) {
  snapshot_receivers_.erase(to);
  if (is_running()) node_->report_snapshot(to, has_arrived);
}

void RaftGroup::take_proposal() {
  const std::optional<std::string> data = replica_->leadership.take_proposal();
  if (data && !(is_running() && node_->propose(*data))) replica_->leadership.refuse_proposal();
}

void RaftGroup::confirm_lead(Replica::ReadCallback callback) {
  if (!replica_->leadership.serves()) return callback(false);
  reads_.add(std::move(callback));
}

Status RaftGroup::change_members(MemberChange change, uint64_t target, uint64_t members_index) {
  const Shape shape = replica_->state().shape;
  if (!is_running() || !replica_->leadership.serves() || shape.members_index != members_index) {
    return redis::try_again("the shard's leader or members have changed");
  }
  const Members& members = shape.members;
  const bool is_valid = change == MemberChange::kAdd
                            ? target <= raft::kLargestNodeId && target != 0 &&
                                  members.on_node(static_cast<NodeId>(target)) == 0
                            : target != 0 && members.has(target) && target != replica_->id;
  if (!is_valid) return redis::command_error("ERR that is not a possible change of members");
  // Raft has applied a change that the state does not show yet.
  if (node_->progress().size() != members.all().size())
    return redis::try_again("a change is under way");
  switch (change) {
    case MemberChange::kAdd:
      node_->add_learner(
          raft::make_replica_id(static_cast<NodeId>(target), log_->last_index() + 1));
      break;
    case MemberChange::kPromote:
      node_->promote(target);
      break;
    case MemberChange::kRemove:
      node_->remove(target);
      break;
    case MemberChange::kTransfer:
      node_->transfer(target);
      break;
  }
  return {};
}

bool RaftGroup::hand_over() {
  if (!is_running() || !leads()) return false;
  const Members members = replica_->state().shape.members;
  const auto topology = parts_.context.directory.topology();
  std::optional<raft::MemberProgress> best;
  for (const raft::MemberProgress& member : node_->progress()) {
    const NodeView* const node = topology->node(node_of(member.id));
    const bool is_well = node != nullptr && node->is_alive && node->report.problem.empty();
    if (member.id == replica_->id || !members.has_voter(member.id) || !is_well) continue;
    if (!best || member.last_index > best->last_index) best = member;
  }
  if (best) node_->transfer(best->id);
  return best.has_value();
}

// In large steps, and only behind what the database has on disk.
void RaftGroup::truncate_log() {
  const uint64_t limit = parts_.context.server.tunables.raft_log_bytes;
  const uint64_t bytes = log_->bytes_from(0);
  if (bytes <= limit) return;
  uint64_t last = std::min(applier_->durable_index(), log_->first_within(limit / 2) - 1);
  if (leads()) {
    const auto topology = parts_.context.directory.topology();
    for (const raft::MemberProgress& member : node_->progress()) {
      const NodeView* const node = topology->node(node_of(member.id));
      const bool is_copied = snapshot_receivers_.contains(member.id);
      const bool follows =
          node != nullptr && node->is_alive && member.last_index + 1 >= log_->first_index();
      const uint64_t most =
          std::max(kLogGrowthForMembers * limit, is_copied ? kLeastLogForSnapshots : 0);
      if ((is_copied || follows) && bytes < most) last = std::min(last, member.last_index);
    }
  }
  if (last >= log_->first_index() && bytes - log_->bytes_from(last + 1) >= limit / 4) {
    log_->truncate(last, &parts_.batch);
  }
}

void RaftGroup::note_role(const raft::Ready& ready) {
  Replica::RaftProgress& progress = replica_->raft_progress;
  progress.term.store(ready.term, std::memory_order_relaxed);
  progress.commit_index.store(ready.commit, std::memory_order_relaxed);
  if (ready.leader != leader_ && ready.leader != 0) {
    ++progress.leader_changes;
    parts_.context.server.log(LogLevel::kInfo, "leader elected",
                              {{"group", folder_name_of(replica_->group)},
                               {"node", std::to_string(node_of(ready.leader))},
                               {"term", std::to_string(ready.term)}});
  }
  leader_ = ready.leader;
  term_ = ready.term;
  is_transferring_ = ready.is_transferring;
  grant();
}

void RaftGroup::grant() {
  const uint64_t term = leads() && !is_transferring_ ? term_ : 0;
  if (term == granted_term_) return;
  reads_.fail();
  const Locked lock(replica_->clock_mutex);
  if (const redis::Shard::Lease lease = replica_->shard->try_lease(); lease && term != 0) {
    replica_->shard->engine().clock().lead();
  }
  replica_->leadership.grant(granted_term_ = term);
}

bool RaftGroup::prepare(bool* has_written) {
  if (is_installing_) return false;
  if (!ready_) {
    if (!is_running()) {
      check_failure();
      return false;
    }
    if (const std::string_view context = reads_.begin(); !context.empty())
      node_->read_index(context);
    ready_ = node_->ready();
    check_failure();
    if (ready_) note_role(*ready_);
    if (ready_ && ready_->snapshot_index != 0) {
      begin_installation();
      return false;
    }
  }
  if (snapshot_done_) std::exchange(snapshot_done_, nullptr)(false);
  if (!ready_) return false;
  // A leader may send entries while it writes them, but not before its term is on disk. A sole
  // voter counts them as committed at once, which its learners must not hear before they are.
  const bool commits_unwritten =
      !ready_->entries.empty() && ready_->commit >= ready_->entries.front().index;
  has_sent_early_ = ready_->term == log_->record().term && !commits_unwritten;
  *has_written = stage();
  for (const raft::OutgoingMessage& message : ready_->messages) {
    if (message.is_from_leader && has_sent_early_) send(message);
  }
  return true;
}

// The log changes only after the database: opening repairs a log that is behind it.
void RaftGroup::begin_installation() {
  is_installing_ = true;
  applier_->install(offered_slots_, [post = parts_.post](const Status& installed) {
    post([installed](RaftGroup* group) {
      if (group != nullptr) group->end_installation(installed);
    });
  });
}

void RaftGroup::end_installation(const Status& installed) {
  if (snapshot_done_) std::exchange(snapshot_done_, nullptr)(!installed.ok());
  if (!installed.ok()) return;  // it stays out of the group until it is rebuilt
  const ShardState state = replica_->state();
  log_->restart_after(state.applied_index, state.applied_term, &parts_.batch);
  is_installing_ = false;
  parts_.context.log(LogLevel::kInfo, "snapshot installed", replica_->group,
                     {"index", std::to_string(state.applied_index)});
}

// The commit index is written only along with something else. With each entry it must be: a replica
// that restarts may then be no more than one change of members behind its log.
bool RaftGroup::stage() {
  if (!ready_) return false;
  const raft::LogRecord& record = log_->record();
  if (ready_->entries.empty() && ready_->term == record.term && ready_->vote == record.vote) {
    return ready_->snapshot_index != 0;
  }
  for (const raft::LogEntry& entry : ready_->entries) log_->append(entry, &parts_.batch);
  log_->set_state(ready_->term, ready_->vote, ready_->commit, &parts_.batch);
  return true;
}

void RaftGroup::send(const raft::OutgoingMessage& message) {
  const bool is_leaders = message.is_from_leader || message.is_snapshot;
  const Envelope envelope{replica_->group, replica_->id, message.to, is_leaders ? term_ : 0};
  if (message.is_snapshot) {
    if (snapshot_receivers_.insert(message.to).second) parts_.send_snapshot(replica_, envelope);
  } else if (!parts_.transport.send(node_of(message.to), replication::Type::kRaft,
                                    {envelope.encode(), message.bytes}) &&
             message.is_from_leader) {
    unreachable_.insert(message.to);
  }
}

void RaftGroup::finish() {
  if (!ready_) return;
  for (const raft::OutgoingMessage& message : ready_->messages) {
    if (!message.is_from_leader || !has_sent_early_) send(message);
  }
  for (const auto& [index, context] : ready_->reads) {
    if (auto callback = reads_.finish(context)) applier_->when_applied(index, std::move(callback));
  }
  const uint64_t last_to_apply = ready_->last_to_apply;
  ready_.reset();
  auto changes = node_->advance();
  // The round in flight may wait for a member that is gone.
  if (!changes.empty()) reads_.start_over();
  if (last_to_apply != 0 && node_->failure().ok())
    applier_->commit_to(last_to_apply, std::move(changes));
  for (const ReplicaId member : std::exchange(unreachable_, {})) node_->report_unreachable(member);
}

}  // namespace ashlar::cluster
