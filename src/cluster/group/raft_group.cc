#include "cluster/group/raft_group.h"

#include <algorithm>
#include <utility>

#include "base/mutants.h"

namespace ashlar::cluster {
namespace {

// While a member needs it, the log may grow to so many times its usual limit, or to the minimum.
constexpr uint64_t kLogGrowthForMembers = 4;
constexpr uint64_t kMinimumLogForMembers = uint64_t{512} << 20;
constexpr uint64_t kDiskSharesForMembers = 8;
// Of the written entries that stay in memory for a slow member, and for a slow applier.
constexpr uint64_t kCachedUnsentBytes = uint64_t{256} << 10;
constexpr uint64_t kCachedUnappliedBytes = uint64_t{1} << 20;
// Groups offer their snapshots to a full disk at different ticks, since they share its room.
constexpr uint64_t kTicksPerRelief = 50;
constexpr uint64_t kReliefTicksPerGroup = 7;

uint64_t bytes_of_entries(const raft::Message& message) {
  uint64_t bytes = 0;
  for (const raft::LogEntry& entry : message.entries) bytes += entry.data.size();
  return bytes;
}

}  // namespace

RaftGroup::RaftGroup(Parts parts, Opened opened)
    : parts_(std::move(parts)),
      replica_(std::move(opened.replica)),
      log_(std::move(opened.log)),
      gate_(log_.last_index()),
      applies_({parts_.context, parts_.driver, *replica_, log_, std::move(opened.create_child),
                parts_.touch}),
      reads_(parts_.context.env.random()),
      term_(log_.record().term),
      eager_term_(opened.is_eager ? term_ : UINT64_MAX) {
  replica_->raft_progress.term = term_;
  if (!opened.is_usable) {
    stop();
    return;
  }
  const auto applied = [this] {
    ShardState state = replica_->state();
    return raft::Applied{state.applied_index, state.applied_term, std::move(state.shape.members)};
  };
  node_ = std::make_unique<raft::RaftNode>(raft::RaftNode::Parts{parts_.bridge, log_, applied});
  restart_election_timer();
  carry_out(node_->proceed());
  if (is_running() && opened.is_eager && fitness() == Fitness::kFit) carry_out(node_->campaign());
}

void RaftGroup::stop() {
  node_.reset();
  streams_.clear();
  applies_.stop();
  grant();
  replica_->leadership.suspend(Status::aborted("the node stopped serving the shard"));
  marks_.advance(0, false, false);
  if (snapshot_done_) std::exchange(snapshot_done_, nullptr)(true);
}

void RaftGroup::tick() {
  applies_.tick();
  replica_->leadership.tick();
  replica_->tick_clock();
  ++ticks_;
  if (is_running()) carry_out(node_->tick());
  tick_election();
  hand_over();
  grant();
  if (is_running()) truncate_log();
  admit_entries(refused_bytes_);
  if ((ticks_ + kReliefTicksPerGroup * replica_->group) % kTicksPerRelief == 0)
    relieve_full_disks();
}

void RaftGroup::step(const raft::Message& message) {
  using enum raft::MessageType;
  if (!is_running() || (message.type == kTimeoutNow && fitness() >= Fitness::kUnfit)) return;
  if (refused_bytes_ == 0 && message.term >= term_) admit_entries(bytes_of_entries(message));
  // After each answer to a heartbeat, the leader would send the refused entries again.
  if (refused_bytes_ != 0 && message.is_from_leader()) return;
  if (message.type == kAppendResponse && message.term == term_) {
    if (const auto stream = streams_.find(message.from); stream != streams_.end())
      stream->second->note_response(message);
  }
  carry_out(node_->step(message));
  if (message.is_from_leader() && message.term == term_) quiet_ticks_ = 0;
}

void RaftGroup::take_proposal() {
  const std::optional<raft::LogEntry> entry = replica_->leadership.take_proposal();
  if (!entry) return;
  raft::RaftNode::Output ready;
  if (leads() && entry->term == term_) ready = node_->propose(*entry);
  if (!ready) replica_->leadership.refuse_proposal();
  carry_out(std::move(ready));
}

void RaftGroup::confirm_lead(Replica::ReadCallback callback) {
  if (!replica_->leadership.serves()) return callback(false);
  if (ASHLAR_MUTANT("read-without-read-index")) return callback(true);
  reads_.add(std::move(callback));
}

// The log changes only after the database: opening repairs a log that is behind it.
void RaftGroup::offer_snapshot(const Envelope& envelope, const ShardState& state,
                               SnapshotDone done) {
  if (!is_running() || parts_.node_fitness == Fitness::kDown) return done(false);
  raft::RaftNode::Output ready = node_->step_snapshot(
      envelope.from, envelope.term, {state.applied_index, state.applied_term, state.shape.members});
  if (!ready || ready->snapshot_index == 0) {
    carry_out(std::move(ready));
    return done(false);
  }
  note_role(*ready);
  is_installing_ = true;
  snapshot_done_ = std::move(done);
  applies_.install(state.shape.slots,
                   std::bind_front(&RaftGroup::end_installation, this, std::move(*ready)));
}

void RaftGroup::end_installation(raft::Ready ready, const Status& installed) {
  // After a failure it stays out of the group until it is rebuilt.
  if (!installed.ok() || node_ == nullptr) return stop();
  std::exchange(snapshot_done_, nullptr)(false);
  is_installing_ = false;
  refused_bytes_ = 0;
  const ShardState state = replica_->state();
  gate_.note_overwrite(log_.first_index());
  log_.restart_after(state.applied_index, state.applied_term, parts_.log_queue.batch());
  note_staged(true);
  restart_election_timer();
  carry_out(std::move(ready));
  parts_.context.log(LogLevel::kInfo, "snapshot installed", replica_->group,
                     {"index", std::to_string(state.applied_index)});
}

void RaftGroup::snapshot_sent(ReplicaId to, bool has_arrived) {
  snapshot_receivers_.erase(to);
  if (is_running()) carry_out(node_->report_snapshot(to, has_arrived));
}

void RaftGroup::probe_disk() {
  if (!is_running() || awaits_log()) return;
  parts_.log_queue.batch()->put_record(replica_->group, log_.record());
  note_staged(false);
}

// Raft has applied every committed change of members when this returns.
void RaftGroup::carry_out(raft::RaftNode::Output ready) {
  while (ready) {
    take(*ready);
    ready = ready->has_more ? node_->proceed() : std::nullopt;
  }
  if (node_ == nullptr || (node_->failure().ok() && read_failure_.ok())) return;
  replica_->mark_damaged(read_failure_.ok() ? node_->failure() : read_failure_);
  stop();
}

void RaftGroup::take(raft::Ready& ready) {
  note_role(ready);
  stage(ready);
  gate_.note_commit(ready.commit);
  for (raft::OutgoingMessage& outgoing : ready.messages) {
    const raft::MessageType type = outgoing.message.type;
    const bool hands_over =
        type == raft::MessageType::kAppend || type == raft::MessageType::kTimeoutNow;
    // Raft waits for the report on a snapshot, so that request cannot be dropped.
    const bool is_muted = parts_.node_fitness == Fitness::kDown && !hands_over &&
                          type != raft::MessageType::kSnapshot;
    if (!is_muted && !gate_.hold(&outgoing)) send(outgoing);
  }
  for (const auto& [index, context] : ready.reads) {
    if (auto callback = reads_.finish(context)) applies_.when_applied(index, std::move(callback));
  }
  for (auto& change : ready.member_changes) {
    std::erase_if(streams_, [&](const auto& stream) { return !change.second.has(stream.first); });
    is_removed_ = !change.second.has(replica_->id) && !ASHLAR_MUTANT("removed-leader-serves");
    grant();
    applies_.note_members(change.first, std::move(change.second));
    reads_.start_over();  // the round in flight may wait for a member that is gone
  }
}

// The commit index is written only along with something else. With each entry it must be: a replica
// that restarts may then be no more than one change of members behind its log.
void RaftGroup::stage(const raft::Ready& ready) {
  const bool changes_vote = ready.term != log_.record().term || ready.vote != log_.record().vote;
  if (ready.entries.empty() && !changes_vote) return;
  raft::LogBatch* const batch = parts_.log_queue.batch();
  if (changes_vote) {
    restart_election_timer();
    // A crash may cut a large batch before any entry, whose term must then be known.
    log_.set_state(ready.term, ready.vote, log_.record().commit, batch);
  }
  if (!ready.entries.empty()) gate_.note_overwrite(ready.entries.front().index);
  for (const raft::LogEntry& entry : ready.entries) log_.append(entry, batch);
  log_.set_state(ready.term, ready.vote, ready.commit, batch);
  note_staged(changes_vote);
}

void RaftGroup::note_staged(bool changes_vote) {
  gate_.note_staged(parts_.log_queue.open_number(), log_.last_index(), changes_vote);
}

void RaftGroup::send(raft::OutgoingMessage& outgoing) {
  raft::Message& message = outgoing.message;
  const bool is_snapshot = message.type == raft::MessageType::kSnapshot;
  const bool is_leaders = message.is_from_leader() || is_snapshot;
  if (is_leaders && !(leads() && message.term == term_)) return;
  const Envelope envelope{replica_->group, replica_->id, message.to, is_leaders ? term_ : 0};
  if (message.type == raft::MessageType::kAppend) {
    stream_to(message.to).add(message.index, outgoing.entry_count);
  } else if (is_snapshot) {
    streams_.erase(message.to);
    send_snapshot(message.to);
  } else {
    message.commit = std::min(message.commit, gate_.commit());  // [RAFT-7]
    std::string payload = envelope.encode();
    message.append_to(&payload);
    if (!parts_.driver.send(node_of(message.to), replication::Type::kRaft, {payload}) && is_leaders)
      unreachable_.insert(message.to);
  }
}

void RaftGroup::send_snapshot(ReplicaId to) {
  if (snapshot_receivers_.insert(to).second)
    parts_.driver.send_snapshot(replica_, {replica_->group, replica_->id, to, term_});
}

// [SPACE-3]
void RaftGroup::admit_entries(uint64_t bytes) {
  if (bytes == 0 || replica_->group == kMetaGroup) return;
  const GroupContext& context = parts_.context;
  const bool fits =
      context.space.admit_entries(bytes, replica_->group, replica_->id, context.directory);
  refused_bytes_ = fits ? 0 : bytes;
}

// [SPACE-3] A follower takes a snapshot that Raft has not asked for, too.
void RaftGroup::relieve_full_disks() {
  const uint64_t expected_index = std::exchange(earlier_commit_, gate_.commit());
  if (!leads() || parts_.context.space.is_full()) return;
  const auto topology = parts_.context.directory.topology();
  for (const raft::MemberProgress& member : node_->progress()) {
    if (member.last_index < expected_index && reports_full_disk(topology->node(node_of(member.id))))
      send_snapshot(member.id);
  }
}

AppendStream& RaftGroup::stream_to(ReplicaId member) {
  std::shared_ptr<AppendStream>& stream = streams_[member];
  if (stream != nullptr) return *stream;
  const auto dropped = [this, member](const Status& reason) {
    if (!reason.ok()) read_failure_ = reason;
    unreachable_.insert(member);
    parts_.touch();
  };
  stream = std::make_shared<AppendStream>(AppendStream::Parts{
      parts_.driver, parts_.flow_to(node_of(member)), parts_.context.log_store, log_,
      gate_.commit(), Envelope{replica_->group, replica_->id, member, term_}, dropped});
  return *stream;
}

uint64_t RaftGroup::advance(uint64_t now_ns) {
  for (raft::OutgoingMessage& held : gate_.release(parts_.log_queue.written_number())) send(held);
  if (reads_.next_ns() <= now_ns)
    leads() ? carry_out(node_->read_index(reads_.begin(now_ns))) : reads_.fail();
  for (const ReplicaId member : std::exchange(unreachable_, {})) {
    if (is_running()) carry_out(node_->report_unreachable(member));
  }
  // The leader waits for a follower's log write, so that write goes before the previous entry's
  // apply.
  const bool writes_first = !leads() && awaits_log() && parts_.log_queue.can_start() &&
                            gate_.commit() == applies_.applied_index() + 1;
  const uint64_t held_ns =
      marks_.advance(now_ns, applies_.is_busy(), gate_.commit() > applies_.applied_index());
  if (!writes_first && held_ns == 0) applies_.advance(gate_.commit());
  evict_entries();
  // Members count the old voters in an election until they learn that a change is committed, so
  // they are told before this node reports it.
  const bool is_urgent = log_.member_changes().upper_bound(announced_commit_) !=
                         log_.member_changes().upper_bound(gate_.commit());
  const bool has_committed = std::exchange(announced_commit_, gate_.commit()) != gate_.commit();
  uint64_t deadline_ns = std::min(reads_.next_ns(), held_ns != 0 ? held_ns : UINT64_MAX);
  for (const auto& [member, stream] : streams_) {
    if (has_committed) is_urgent ? stream->announce_now() : stream->announce();
    deadline_ns = std::min(deadline_ns, stream->check_deadline(now_ns));
  }
  return deadline_ns;
}

void RaftGroup::evict_entries() {
  uint64_t first_unsent = UINT64_MAX;
  for (const auto& [member, stream] : streams_)
    first_unsent = std::min(first_unsent, stream->first_unsent());
  for (uint64_t index = log_.first_cached(); index <= gate_.durable_index(); ++index) {
    const bool is_needed =
        index > applies_.applied_index()
            ? log_.bytes_from(index + 1) <= kCachedUnappliedBytes
            : index >= first_unsent && log_.bytes_from(index) <= kCachedUnsentBytes;
    if (is_needed) return;
    log_.evict(index);
  }
}

// In large steps, and only behind what the database has on disk.
void RaftGroup::truncate_log() {
  const GroupContext& context = parts_.context;
  const uint64_t limit = context.log_limit();
  const uint64_t bytes = log_.bytes_from(0);
  if (bytes <= limit) return;
  uint64_t last = std::min(applies_.durable_index(), log_.first_within(limit / 2) - 1);
  const uint64_t limit_for_members = std::max(
      kLogGrowthForMembers * limit,
      kDiskSharesForMembers * context.space.log_limit(kMinimumLogForMembers / kDiskSharesForMembers,
                                                      context.replica_count));
  if (leads() && bytes < limit_for_members) {
    const auto topology = context.directory.topology();
    for (const raft::MemberProgress& member : node_->progress()) {
      const NodeView* const node = topology->node(node_of(member.id));
      const bool follows =
          node != nullptr && node->is_alive && member.last_index + 1 >= log_.first_index();
      if (follows || snapshot_receivers_.contains(member.id))
        last = std::min(last, member.last_index);
    }
  }
  if (last >= log_.first_index() && bytes - log_.bytes_from(last + 1) >= limit / 4) {
    log_.truncate(last, parts_.log_queue.batch());
    note_staged(false);
  }
}

}  // namespace ashlar::cluster
