// The part of RaftGroup that decides who leads and who is a member.
#include <algorithm>
#include <utility>

#include "cluster/group/raft_group.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kShortestElectionTicks = raft::RaftNode::kElectionTicks;
constexpr uint64_t kEagerElectionTicks = 3;
// Fit members get two attempts first.
constexpr uint64_t kReluctanceTicks = 3 * kShortestElectionTicks;
// Raft gives up a transfer after an election timeout. The shard serves until the next attempt.
constexpr uint64_t kTicksPerHandover = 10;
constexpr uint64_t kTicksPerReluctantHandover = 50;
// A member has caught up if it lacks no more of the log than this.
constexpr uint64_t kCaughtUpBytes = uint64_t{1} << 20;

Fitness reported_fitness(const NodeView* node) {
  if (node == nullptr || !node->is_alive) return Fitness::kDown;
  if (node->report.problem.empty()) return Fitness::kFit;
  return node->report.only_declines() || reports_full_disk(node) ? Fitness::kReluctant
                                                                 : Fitness::kUnfit;
}

}  // namespace

Status RaftGroup::problem() const {
  return applies_.is_stalled() ? Status::io_error("the disk does not respond")
                               : replica_->problem();
}

Fitness RaftGroup::fitness() const {
  return std::max(parts_.node_fitness, problem().ok() ? Fitness::kFit : Fitness::kUnfit);
}

ReplicaReport RaftGroup::report() {
  ShardState state = replica_->state();
  ReplicaReport report{
      replica_->group,        replica_->id,           term_, replica_->leadership.serves(),
      replica_->is_damaged(), std::move(state.shape), {},    state.applied_index};
  if (node_ == nullptr) report.term = 0;
  if (replica_->is_receiving) {
    report.copied_bytes = replica_->transfer.done_bytes;
    report.total_bytes = replica_->transfer.total_bytes;
  }
  if (!leads()) return report;
  for (const raft::MemberProgress& member : node_->progress()) {
    if (has_caught_up(member)) report.caught_up.push_back(member.id);
  }
  return report;
}

// After a lost connection Raft probes a member until the next write, even if it lacks nothing.
bool RaftGroup::has_caught_up(const raft::MemberProgress& member) const {
  return member.last_index == log_.last_index() ||
         (member.is_replicating && member.last_index + 1 >= log_.first_index() &&
          log_.bytes_from(member.last_index + 1) <= kCaughtUpBytes);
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
  if (ready.leader != leader_ || ready.term != term_) {
    streams_.clear();
    handover_tick_ = 0;
    restart_election_timer();
  }
  leader_ = ready.leader;
  term_ = ready.term;
  is_transferring_ = ready.is_transferring;
  grant();
}

// Raft 3.4 lets a removed leader go on, and confirms its reads unasked if one voter remains.
void RaftGroup::grant() {
  const bool may_serve =
      leads() && !is_transferring_ && !is_removed_ && parts_.node_fitness != Fitness::kDown &&
      (parts_.context.clock.is_known() || replica_->state().shape.members.voters.size() == 1);
  const uint64_t term = may_serve ? term_ : 0;
  if (term == granted_term_) return;
  replica_->tick_clock();
  replica_->leadership.grant(granted_term_ = term);
  reads_.fail();
  applies_.fail_readers();
}

void RaftGroup::restart_election_timer() {
  quiet_ticks_ = 0;
  election_ticks_ = kShortestElectionTicks + parts_.context.env.random() % kShortestElectionTicks;
}

// Whether another voter may be fit to lead.
bool RaftGroup::has_fit_rival() const {
  const auto topology = parts_.context.directory.topology();
  return std::ranges::any_of(replica_->state().shape.members.voters, [&](ReplicaId voter) {
    const NodeView* const node = topology->node(node_of(voter));
    return voter != replica_->id && (node == nullptr || node->report.problem.empty());
  });
}

// The timer waits for the disk, or a slow one would never let an election finish.
void RaftGroup::tick_election() {
  if (!is_running() || leads() || gate_.has_unsynced_vote()) return;
  const Fitness own = fitness();
  const bool is_eager = term_ == eager_term_ && leader_ == 0;
  uint64_t due_ticks = is_eager ? kEagerElectionTicks : election_ticks_;
  if (own != Fitness::kFit) due_ticks = election_ticks_ + (has_fit_rival() ? kReluctanceTicks : 0);
  if (++quiet_ticks_ < due_ticks || own >= Fitness::kUnfit) return;
  restart_election_timer();
  carry_out(node_->campaign());
}

// [RAFT-8] Leadership is not transferred while the log has a change of members that is not applied.
// The successor skips the checks of an election, and may run a release whose bridge has no guard.
bool RaftGroup::has_pending_change() const {
  const auto& changes = log_.member_changes();
  return !changes.empty() && changes.rbegin()->first > replica_->state().applied_index;
}

// Returns 0 if no other voter is fitter.
ReplicaId RaftGroup::choose_successor() {
  const Members members = replica_->state().shape.members;
  const auto topology = parts_.context.directory.topology();
  const Fitness own = fitness();
  ReplicaId best = 0;
  std::pair<bool, uint64_t> best_rank;
  for (const raft::MemberProgress& member : node_->progress()) {
    if (member.id == replica_->id || !members.has_voter(member.id)) continue;
    const Fitness other = reported_fitness(topology->node(node_of(member.id)));
    if (other >= std::min(own, Fitness::kUnfit)) continue;
    // The shard does not serve during a transfer, which is worth a risk only in this case.
    const bool is_urgent = own >= Fitness::kUnfit && other == Fitness::kFit;
    if (!is_urgent && !has_caught_up(member)) continue;
    const std::pair rank(other == Fitness::kFit, member.last_index);
    if (best != 0 && rank <= best_rank) continue;
    best = member.id;
    best_rank = rank;
  }
  return best;
}

void RaftGroup::hand_over() {
  if (!leads() || fitness() == Fitness::kFit) return;
  const uint64_t pause_ticks =
      fitness() == Fitness::kReluctant ? kTicksPerReluctantHandover : kTicksPerHandover;
  if (handover_tick_ != 0 && ticks_ < handover_tick_ + pause_ticks) return;
  const ReplicaId successor = choose_successor();
  if (successor == 0) return;
  // The proposal in flight cannot be applied here, so its clients should not wait for that.
  if (parts_.node_fitness == Fitness::kDown || applies_.is_stalled())
    replica_->leadership.suspend(Status::io_error("the leader cannot write to its disk"));
  // A replica with a problem may never apply the change, so its commit has to be enough.
  if (has_pending_change() &&
      (problem().ok() || log_.member_changes().rbegin()->first > gate_.commit())) {
    return;
  }
  handover_tick_ = ticks_;
  carry_out(node_->transfer(successor));
}

Status RaftGroup::change_members(MemberChange change, uint64_t target, uint64_t members_index) {
  if (has_pending_change()) return redis::try_again("a change is under way");
  const Shape shape = replica_->state().shape;
  if (!leads() || !replica_->leadership.serves() || shape.members_index != members_index) {
    return redis::try_again("the shard's leader or members have changed");
  }
  const Members& members = shape.members;
  const bool is_valid = change == MemberChange::kAdd
                            ? target <= raft::kLargestNodeId && target != 0 &&
                                  members.on_node(static_cast<NodeId>(target)) == 0
                            : target != 0 && members.has(target) && target != replica_->id;
  if (!is_valid) return redis::command_error("ERR that is not a possible change of members");
  switch (change) {
    case MemberChange::kAdd:
      carry_out(node_->add_learner(
          raft::make_replica_id(static_cast<NodeId>(target), log_.last_index() + 1)));
      break;
    case MemberChange::kPromote:
      carry_out(node_->promote(target));
      break;
    case MemberChange::kRemove:
      carry_out(node_->remove(target));
      break;
    case MemberChange::kTransfer:
      carry_out(node_->transfer(target));
      break;
  }
  return {};
}

}  // namespace ashlar::cluster
