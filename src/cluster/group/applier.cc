#include "cluster/group/applier.h"

#include <algorithm>
#include <exception>
#include <mutex>
#include <utility>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "replication/commit_transfer.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kMostUnsyncedBytes = uint64_t{4} << 20;
constexpr std::size_t kLeastAppliedWeight = 512;

// Whether trying again may help.
bool may_pass(const Status& status) {
  return status.is(StatusCode::kNoSpace) || status.is(StatusCode::kBusy) ||
         status.is(StatusCode::kOutOfMemory) || status.is(StatusCode::kTooLarge);
}

}  // namespace

Applier::Applier(const GroupContext& context, Replica* replica, CreateChild create_child)
    : context_(context),
      replica_(*replica),
      create_child_(std::move(create_child)),
      state_(replica->state()),
      durable_index_(state_.applied_index) {}

Applier::Outcome Applier::run(const Task& task) {
  Result<bool> finished = false;
  try {
    finished = work(task);
  } catch (const std::exception& error) {
    finished = Status::out_of_memory(error.what());
  }
  has_long_work_ = false;
  const Status status = finished.status();
  const bool is_stuck =
      !status.ok() && (task.snapshot_slots || !may_pass(status) || replica_.shard->is_closed());
  if (!status.ok() && !is_cancelled_) {
    replica_.leadership.suspend(status);
    is_stuck ? replica_.mark_damaged(status) : replica_.set_problem(status);
    if (status.is(StatusCode::kNoSpace)) context_.space.release();
  }
  return {status, is_stuck, !finished.value_or(false), state_.applied_index, durable_index_};
}

Result<bool> Applier::work(const Task& task) {
  if (task.snapshot_slots) {
    replica_.leadership.suspend(Status::aborted("the shard's state was replaced"));
    ASHLAR_TRY(reopen(*task.snapshot_slots, true));
  }
  for (std::size_t i = 0; state_.applied_index < task.last_index; ++i) {
    ASHLAR_TRY_ASSIGN(const raft::LogEntry entry,
                      task.entries.empty()
                          ? context_.log_store.entry(replica_.group, state_.applied_index + 1)
                          : task.entries[i]);
    ASHLAR_TRY_ASSIGN(const bool is_applied, apply(entry, task));
    if (!is_applied) return false;
  }
  if (unsynced_bytes_ >= std::min(kMostUnsyncedBytes, context_.log_limit() / 4)) {
    if (!task.may_wait) return false;
    ASHLAR_TRY(replica_.shard->engine().sync());
    unsynced_bytes_ = 0;
    durable_index_ = state_.applied_index;
  }
  return !replica_.leadership.is_suspended() || (task.may_wait && resume());
}

// [RAFT-2] A batch that began during the suspension may have missed an entry.
bool Applier::resume() {
  const std::unique_lock turn(replica_.commit_turn(), context_.turn_timeout);
  if (!turn.owns_lock()) return false;
  replica_.set_problem({});
  replica_.leadership.resume(state_.applied_term);
  return true;
}

bool Applier::is_short(const raft::LogEntry& entry, const EntryData& data) const {
  return data.kind == Proposed::kCommit && entry.term == state_.applied_term &&
         !ShardClock::is_slow_to_apply(data.body) &&
         !replica_.shard->engine().may_stall_writer(entry.data.size() + kLeastAppliedWeight);
}

Result<bool> Applier::apply(const raft::LogEntry& entry, const Task& task) {
  const EntryData data = entry.changes_members ? EntryData() : EntryData::decode(entry.data);
  if (is_cancelled_ || (!task.may_wait && !is_short(entry, data))) return false;
  const bool is_own = replica_.leadership.claim(entry.term, data.nonce);
  const bool is_new_term = entry.term != state_.applied_term;
  // [RAFT-2] An entry without data in the same term changes nothing that a proposer has read.
  std::unique_lock turn(replica_.commit_turn(), std::defer_lock);
  if (!is_own && (is_new_term || data.kind != Proposed::kNone) &&
      !(task.may_wait ? turn.try_lock_for(context_.turn_timeout) : turn.try_lock())) {
    return false;
  }
  ShardState state = state_;
  state.applied_index = entry.index;
  state.applied_term = entry.term;
  if (entry.changes_members) {
    state.shape.members = task.members.at(entry.index);
    state.shape.members_index = entry.index;
  }
  ASHLAR_TRY(change_shape(data, &state));
  if (is_new_term) {
    replica_.term_begins_at = replica_.shard->engine().last_visible() + 1;
    ASHLAR_TRY(begin_term());
  }
  ASHLAR_TRY(write(data, &state));
  unsynced_bytes_ += std::max(entry.data.size(), kLeastAppliedWeight);
  // A removed member deletes itself once it hears of this, so a power failure must not undo it.
  // The commit stands even if the sync fails, which the engine then reports.
  if (entry.changes_members) static_cast<void>(replica_.shard->engine().sync().ok());
  const bool was_split = state.shape.slots != state_.shape.slots;
  state_ = state;
  if (was_split) replica_.leadership.suspend_after_proposal();
  replica_.set_state(std::move(state));
  if (const auto done = replica_.leadership.note_applied(entry.term, data.nonce)) done({});
  if (turn.owns_lock()) turn.unlock();
  // Its child has taken a part of its memory budget.
  if (was_split) ASHLAR_TRY(reopen(state_.shape.slots, false));
  return true;
}

// This replica may be the one that leads in the new term.
Status Applier::begin_term() {
  ASHLAR_TRY_ASSIGN(const uint64_t first_id,
                    redis::first_free_collection_id(replica_.shard->engine()));
  replica_.shard->ids.restart_at(first_id);
  return {};
}

Status Applier::change_shape(const EntryData& data, ShardState* state) {
  Shape& shape = state->shape;
  if (data.kind == Proposed::kSplit) return split(data, state);
  if (data.kind == Proposed::kPurged) {
    if (ByteReader(data.body).varint() == shape.slots_index) shape.has_foreign_keys = false;
  } else if (data.kind != Proposed::kCommit && data.kind != Proposed::kNone) {
    return Status::unsupported("the Raft log has an entry of a newer version");
  }
  return {};
}

// The child is complete before the parent's commit, so after a crash the entry is applied again.
Status Applier::split(const EntryData& data, ShardState* state) {
  has_long_work_ = true;
  ByteReader in(data.body);
  const auto child_group = static_cast<GroupId>(in.varint());
  const auto first_slot = static_cast<int>(std::min<uint64_t>(in.varint(), kSlotCount));
  Shape& shape = state->shape;
  if (!shape.slots.contains(first_slot) || first_slot == shape.slots.first) return {};
  shape.slots_index = state->applied_index;
  shape.has_foreign_keys = true;
  ShardState child = *state;
  child.shape.slots.first = first_slot;
  shape.slots.last = first_slot - 1;
  return create_child_(replica_, child_group, child, replica_.leadership.serves());
}

// [RAFT-4]
Status Applier::write(const EntryData& data, ShardState* state) {
  Engine& engine = replica_.shard->engine();
  if (ASHLAR_MUTANT("applied-index-apart")) {
    ASHLAR_TRY(state->store(replica_.shard->database()));
    context_.env.sleep(std::chrono::milliseconds(2));
  }
  replication::CommitCopy copy(replica_.shard->database());
  copy.commit().mark_as_essential();
  if (data.kind == Proposed::kCommit) {
    if (ShardClock::is_slow_to_apply(data.body)) has_long_work_ = true;
    ASHLAR_TRY(copy.add(data.body));
    ASHLAR_TRY(replica_.clock.prepare(engine, &copy, state));
  }
  const std::string applied = state->encode_applied(engine.format_version());
  copy.commit().set(kAppliedKey, applied, 0, false);
  std::string shape;
  if (state->shape != state_.shape) {
    state->shape.append_to(&shape);
    copy.commit().set(kShapeKey, shape, 0, false);
  }
  ASHLAR_TRY(copy.write());
  if (data.kind == Proposed::kCommit) replica_.clock.applied(engine, *state);
  replica_.service->note_applied(copy.commit(), state->time_ms, state->shape.slots);
  replica_.shard->last_commit = engine.last_visible();
  // The writer does this for its own commits.
  if (!replica_.leadership.serves()) replica_.service->wake_clients();
  return {};
}

// Leadership is suspended.
Status Applier::reopen(const SlotRange& slots, bool swaps_in_snapshot) {
  has_long_work_ = true;
  // An opening takes each complete index to be complete at every snapshot.
  SequenceNumber oldest_kept = swaps_in_snapshot ? kMaximumSequence : 0;
  if (const redis::Shard::Lease lease = replica_.shard->try_lease()) {
    const auto indexes = DatabaseInternals::indexes(replica_.shard->database()).shared_set();
    for (const ListedIndex& listed : indexes->indexes()) {
      if (listed.state == IndexState::kReady) oldest_kept = std::max(oldest_kept, listed.ready_at);
    }
  }
  replica_.participant.snapshots.release_before(oldest_kept);
  ASHLAR_TRY(replica_.service->swap({.options = replica_.options_for(slots),
                                     .is_cancelled = [this] { return is_cancelled_.load(); },
                                     .only_reopens = !swaps_in_snapshot}));
  ASHLAR_TRY(replica_.load_state());
  state_ = replica_.state();
  durable_index_ = state_.applied_index;
  return begin_term();
}

}  // namespace ashlar::cluster
