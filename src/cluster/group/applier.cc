#include "cluster/group/applier.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <exception>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "replication/commit_transfer.h"
#include "server/run/database_swap.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kApplyRetryPause{500};
constexpr uint64_t kMostUnsyncedBytes = uint64_t{4} << 20;
constexpr std::size_t kLeastAppliedWeight = 512;

// Whether trying again may help.
bool may_pass(const Status& status) {
  return status.is(StatusCode::kNoSpace) || status.is(StatusCode::kBusy) ||
         status.is(StatusCode::kOutOfMemory) || status.is(StatusCode::kTooLarge);
}

}  // namespace

Applier::Applier(const NodeContext& context, Replica* replica, CreateChild create_child)
    : context_(context),
      replica_(*replica),
      create_child_(std::move(create_child)),
      durable_index_(replica->state().applied_index),
      state_(replica->state()),
      applied_(state_.applied_index),
      committed_(applied_),
      thread_([this] { work(); }) {}

void Applier::stop() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  // A proposer may hold the commit turn or the writer's role, for which the thread waits.
  replica_.leadership.suspend(Status::aborted("the node stopped serving the shard"));
  has_work_.notify_one();
  if (thread_.joinable()) thread_.join();
  release_readers(true);
}

void Applier::commit_to(uint64_t index, std::vector<std::pair<uint64_t, Members>> changes) {
  {
    const Locked lock(mutex_);
    committed_ = std::max(committed_, index);
    for (auto& [at, members] : changes) member_changes_[at] = std::move(members);
  }
  has_work_.notify_one();
}

void Applier::install(const SlotRange& slots, std::function<void(Status)> done) {
  {
    const Locked lock(mutex_);
    installation_ = {slots, std::move(done)};
  }
  has_work_.notify_one();
}

void Applier::when_applied(uint64_t index, Replica::ReadCallback callback) {
  UniqueLock lock(mutex_);
  const bool is_applied = applied_ >= index;
  if (!is_applied && !is_failing_) {
    readers_.emplace(index, std::move(callback));
    return;
  }
  lock.unlock();
  callback(is_applied);
}

void Applier::release_readers(bool has_failed) {
  std::vector<Replica::ReadCallback> released;
  {
    const Locked lock(mutex_);
    applied_ = state_.applied_index;
    is_failing_ = has_failed;
    const auto end = has_failed ? readers_.end() : readers_.upper_bound(applied_);
    for (auto reader = readers_.begin(); reader != end; reader = readers_.erase(reader)) {
      released.push_back(std::move(reader->second));
    }
  }
  for (const Replica::ReadCallback& callback : released) callback(!has_failed);
}

void Applier::work() {
  pthread_setname_np(pthread_self(), "ashlar-apply");
  bool is_stuck = false;  // until it is rebuilt
  UniqueLock lock(mutex_);
  while (true) {
    has_work_.wait(lock.native(), [&]() ASHLAR_REQUIRES(mutex_) {
      return is_stopping_ || (!is_stuck && (installation_ || applied_ < committed_ || is_failing_));
    });
    if (is_stopping_) return;
    const std::optional<Installation> installation = std::exchange(installation_, std::nullopt);
    const bool was_failing = is_failing_;
    const bool has_entry = applied_ < committed_;
    lock.unlock();
    Status status;
    try {
      std::string buffer;
      if (installation) {
        replica_.leadership.suspend(Status::aborted("the shard's state was replaced"));
        status = reopen(installation->slots, true);
      } else if (!has_entry) {
        status = sync_if_due(0);  // which is what has failed
      } else {
        const auto entry =
            context_.log_store.entry(replica_.group, state_.applied_index + 1, &buffer);
        status = entry.ok() ? apply(*entry) : entry.status();
      }
    } catch (const std::exception& error) {
      status = Status::out_of_memory(error.what());
    }
    is_stuck = !status.ok() && (installation || !may_pass(status) || replica_.shard->is_closed());
    if (status.ok() && was_failing) {
      replica_.set_problem({});
      if (!is_stopping_) replica_.leadership.resume(state_.applied_term);
    } else if (!status.ok() && !is_stopping_) {
      replica_.leadership.suspend(status);
      is_stuck ? replica_.mark_damaged(status) : replica_.set_problem(status);
    }
    release_readers(!status.ok());
    if (installation) installation->done(status);
    lock.lock();
    if (!status.ok())
      has_work_.wait_for(lock.native(), kApplyRetryPause, [this] { return is_stopping_.load(); });
  }
}

Status Applier::apply(const raft::LogEntry& entry) {
  const EntryData data = entry.changes_members ? EntryData() : EntryData::decode(entry.data);
  const bool is_own = replica_.leadership.claim(entry.term, data.nonce);
  const bool is_new_term = entry.term != state_.applied_term;
  // [RAFT-2] An entry without data in the same term changes nothing that a proposer has read.
  std::unique_lock turn(DatabaseInternals::indexes(replica_.shard->database()).commit_turn(),
                        std::defer_lock);
  if (!is_own && (is_new_term || data.kind != Proposed::kNone)) turn.lock();
  ShardState state = state_;
  ASHLAR_TRY(change_state(entry, data, &state));
  if (is_new_term) {
    replica_.term_begins_at = replica_.shard->engine().last_visible() + 1;
    ASHLAR_TRY(begin_term());
  }
  ASHLAR_TRY(write(data, state));
  // A removed member deletes itself once it hears of this, so a power failure must not undo it.
  // The commit stands even if the sync fails, which the engine then reports.
  if (entry.changes_members) static_cast<void>(replica_.shard->engine().sync().ok());
  const bool was_split = state.shape.slots != state_.shape.slots;
  state_ = state;
  if (was_split) replica_.leadership.suspend_after_proposal();
  replica_.set_state(std::move(state));
  replica_.leadership.note_applied(entry.term, data.nonce);
  if (turn.owns_lock()) turn.unlock();
  // Its child has taken a part of its memory budget.
  return was_split ? reopen(state_.shape.slots, false) : sync_if_due(entry.data.size());
}

// This replica may be the one that leads in the new term.
Status Applier::begin_term() {
  ASHLAR_TRY_ASSIGN(const uint64_t first_id,
                    redis::first_free_collection_id(replica_.shard->engine()));
  replica_.shard->ids.restart_at(first_id);
  return {};
}

Status Applier::change_state(const raft::LogEntry& entry, const EntryData& data,
                             ShardState* state) {
  state->applied_index = entry.index;
  state->applied_term = entry.term;
  Shape& shape = state->shape;
  if (entry.changes_members) {
    const Locked lock(mutex_);
    member_changes_.erase(member_changes_.begin(), member_changes_.lower_bound(entry.index));
    shape.members = member_changes_.at(entry.index);
    shape.members_index = entry.index;
  } else if (data.kind == Proposed::kSplit) {
    return split(data, state);
  } else if (data.kind == Proposed::kPurged) {
    if (ByteReader(data.body).varint() == shape.slots_index) shape.has_foreign_keys = false;
  } else if (data.kind != Proposed::kCommit && data.kind != Proposed::kNone) {
    return Status::unsupported("the Raft log has an entry of a newer version");
  }
  return {};
}

// The child is complete before the parent's commit, so after a crash the entry is applied again.
Status Applier::split(const EntryData& data, ShardState* state) {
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
Status Applier::write(const EntryData& data, const ShardState& state) {
  const std::string applied = state.encode_applied();
  if (ASHLAR_MUTANT("applied-index-apart")) {
    ASHLAR_TRY(state.store(replica_.shard->database()));
    context_.env.sleep(std::chrono::milliseconds(2));
  }
  std::string shape;
  replication::CommitCopy copy(replica_.shard->database());
  if (data.kind == Proposed::kCommit) ASHLAR_TRY(copy.add(data.body));
  copy.commit().set(kAppliedKey, applied, 0, false);
  if (state.shape != state_.shape) {
    state.shape.append_to(&shape);
    copy.commit().set(kShapeKey, shape, 0, false);
  }
  ASHLAR_TRY(copy.write());
  replica_.shard->last_commit = replica_.shard->engine().last_visible();
  // The writer does this for its own commits.
  if (!replica_.leadership.serves()) context_.parts.parking.poke();
  return {};
}

Status Applier::sync_if_due(std::size_t bytes) {
  unsynced_bytes_ += std::max(bytes, kLeastAppliedWeight);
  if (unsynced_bytes_ < std::min(kMostUnsyncedBytes, context_.server.tunables.raft_log_bytes / 4))
    return {};
  ASHLAR_TRY(replica_.shard->engine().sync());
  unsynced_bytes_ = 0;
  durable_index_ = state_.applied_index;
  return {};
}

// Leadership is suspended.
Status Applier::reopen(const SlotRange& slots, bool swaps_in_snapshot) {
  release_readers(true);
  ASHLAR_TRY(redis::swap_database(context_.server, *replica_.shard,
                                  {.options = replica_.options_for(slots),
                                   .is_cancelled = [this] { return is_stopping_.load(); },
                                   .only_reopens = !swaps_in_snapshot})
                 .status());
  ASHLAR_TRY(replica_.load_state());
  state_ = replica_.state();
  durable_index_ = state_.applied_index;
  ASHLAR_TRY(begin_term());
  if (!is_stopping_) replica_.leadership.resume(state_.applied_term);
  return {};
}

}  // namespace ashlar::cluster
