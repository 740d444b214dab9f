// The steps that each commit takes are always inlined, and what is rare is kept out of them: most
// of them take less than a call, and the registers that it saves.
#include "db/write/commit_pipeline.h"

#include <algorithm>
#include <mutex>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/write/commit_size.h"
#include "db/write/joined_deletions.h"

namespace ashlar {
namespace {

// The places in the memtable of so many operations are asked for in one go (base/prefetch.h).
constexpr std::size_t kItemsAtOnce = 32;
// A log that is mostly padding may be so long in the smallest database.
constexpr uint64_t kPaddedLogBytes = uint64_t{8} << 20;

[[gnu::cold]] Status judge_large_commit(const Commit& commit, std::size_t bytes,
                                        std::size_t limit) {
  if (commit.is_copy() && commit.bytes().size() <= kMaximumCommitBytes) return {};
  return Status::too_large("commit of " + std::to_string(commit.count()) + " operations takes " +
                           std::to_string(bytes) + " bytes of memory: the limit is " +
                           std::to_string(limit) +
                           ", an eighth of memory_budget but at most 96 MiB");
}

}  // namespace

CommitPipeline::CommitPipeline(const Parts& parts, Hooks hooks)
    : context_(parts.context),
      counters_(parts.counters),
      health_(parts.health),
      views_(parts.views),
      reader_(parts.reader),
      memtables_(parts.memtables),
      huge_values_(parts.huge_values),
      throttle_(parts.throttle),
      plan_(parts.pools.plan),
      memory_budget_(parts.pools.budget.total()),
      commit_limit_(commit_limit(parts.pools.budget.total())),
      hooks_(std::move(hooks)),
      is_shared_(parts.context.hosting.is_shared),
      lock_lease_(parts.health),
      empty_stretches_(&mutex_, &last_sequence_,
                       [this]() -> EmptyStretches::Moment {
                         return {views_.visible(), context_.clock.now_ms()};
                       }),
      write_turn_(parts.context.env) {}

void CommitPipeline::attach_log(const LogRetention& log) {
  log_ = log.writer();
  is_archived_ = log.is_archived();
}

// A point-in-time restore tells commits apart by their time, and a clock tick is too coarse for
// that. A backup's follower may begin to copy the WAL shortly before the engine starts a history
// for it. So the exact clock, which costs a twentieth of a write, is left out only in a burst.
[[gnu::always_inline]] inline uint64_t CommitPipeline::commit_time_us(uint64_t tick_us) const {
  constexpr unsigned kExactCommitsPerTick = 256;
  struct Burst {
    uint64_t tick_us, exact_us;
    unsigned commits;
  };
  thread_local constinit Burst burst{};
  if (std::exchange(burst.tick_us, tick_us) != tick_us) burst.commits = 0;
  if (++burst.commits <= kExactCommitsPerTick || is_archived_ || versions_->has_history())
    burst.exact_us = context_.env.wall_clock_us();
  return burst.exact_us;
}

[[gnu::always_inline]] inline Status CommitPipeline::seal(Commit* commit) const {
  const uint64_t tick_us = context_.env.last_tick_us();
  commit->seal(commit_time_us(tick_us));
  if (!is_shared_) ASHLAR_TRY(lock_lease_.check(tick_us));
  const std::size_t bytes = commit->bytes().size() + commit->count() * kMemtableBytesPerRecord;
  return bytes <= commit_limit_ ? Status() : judge_large_commit(*commit, bytes, commit_limit_);
}

[[gnu::always_inline]] inline Status CommitPipeline::check_lock() const {
  return lock_lease_.check(context_.env.wall_clock_us());
}

[[gnu::always_inline]] inline void CommitPipeline::pace(const Commit& commit) {
  throttle_.pace(commit);
  log_->pause_if_nearly_full(commit.bytes().size());
}

// The commit loop. Without a gate the commit is sealed already; with one it is sealed after the
// gate has filled it.
[[gnu::always_inline]] inline Status CommitPipeline::place(CommitGate* gate, Commit* commit,
                                                           Durability durability,
                                                           Placement* placement,
                                                           DeadMarker* hidden) {
  const Locked lock(mutex_);
  for (SpaceRequest request;;) {
    const SequenceNumber looked_at = last_sequence_;
    if (gate != nullptr) {
      Status passed = gate->pass(LatestState(views_, reader_, looked_at), commit);
      if (!passed.ok() || commit->empty()) {
        *placement = {.log_end = log_->end(), .sequence = looked_at};
        return passed;
      }
      ASHLAR_TRY(seal(commit));
      if (request.frees_space) [[unlikely]]
        request.frees_space = mark_if_shrinking(commit);
    }
    Status status = make_room(*commit);
    // Waiting for room lets others commit in between.
    if (gate != nullptr && status.ok() && last_sequence_ != looked_at) continue;
    if (status.ok()) status = commit_locked(*commit, placement, hidden);
    if (status.ok()) break;
    if (!status.is(StatusCode::kNoSpace)) return status;
    if (!commit->frees_space() && mark_if_shrinking(commit)) {
      request.frees_space = true;
    } else if (!find_space(*commit, &request)) {
      return status;
    }
  }
  if (gate != nullptr) gate->committed(placement->sequence);
  // [ENG-2] After a commit that waits for the disk, finish_commit() waits with it.
  if (durability == Durability::kProcess) {
    views_.make_visible_if_next(placement->sequence);
    signal_.notify();
  }
  return {};
}

// After place() has found no space. A copy must stay as it is.
[[gnu::noinline]] Status CommitPipeline::place_joined(Status refusal, CommitGate* gate,
                                                      Commit* commit, Durability durability,
                                                      Placement* placement, DeadMarker* hidden) {
  constexpr std::size_t kFewOperations = 64;
  if (!commit->frees_space() || commit->is_copy() || commit->is_essential() ||
      commit->count() <= kFewOperations)
    return refusal;
  JoinedDeletions joining(gate, commit);
  Commit joined;
  Status status = place(&joining, &joined, durability, placement, hidden);
  if (!status.is(StatusCode::kNoSpace)) return status;
  return Status::no_space(
      std::string(status.message()) +
      "; this deletion is too large for the space that is left, so delete in batches");
}

Status CommitPipeline::write(Commit* commit, std::optional<Durability> durability) {
  const Durability wanted = durability.value_or(context_.options.durability);
  Placement placement;
  DeadMarker hidden;
  Status status = health_.writable();
  if (commit->deletes_ranges() && status.ok()) [[unlikely]]
    status = hooks_.admit_range_deletion();
  if (status.ok() && !commit->empty()) {
    write_turn_.wait();
    // Asked for here, its place in the memtable is near when the log has its copy.
    active_buckets_.prefetch(commit->items().front().hash);
    status = seal(commit);
    if (status.ok()) {
      pace(*commit);
      status = place(nullptr, commit, wanted, &placement, &hidden);
      if (status.is(StatusCode::kNoSpace)) [[unlikely]]
        status = place_joined(std::move(status), nullptr, commit, wanted, &placement, &hidden);
    }
  }
  hidden.mark();
  if (!placement.is_written) {
    huge_values_.abandon(commit);
    return status;
  }
  if (commit->has_value_files()) huge_values_.unstage(commit);
  return finish_commit(wanted, placement);
}

Status CommitPipeline::write_through(CommitGate* gate, Commit* commit,
                                     std::optional<Durability> durability) {
  const Durability wanted = durability.value_or(context_.options.durability);
  Placement placement;
  DeadMarker hidden;
  Status status = health_.writable();
  if (commit->deletes_ranges() && status.ok()) [[unlikely]]
    status = hooks_.admit_range_deletion();
  if (status.ok()) {
    write_turn_.wait();
    if (!commit->empty()) active_buckets_.prefetch(commit->items().front().hash);  // as in write()
    status = place(gate, commit, wanted, &placement, &hidden);
    if (status.is(StatusCode::kNoSpace)) [[unlikely]]
      status = place_joined(std::move(status), gate, commit, wanted, &placement, &hidden);
  }
  if (!placement.is_written) {
    Status shown = show(placement);
    huge_values_.abandon(commit);
    if (status.ok()) return shown;
    return status;
  }
  write_turn_.end();
  hidden.mark();
  if (commit->has_value_files()) huge_values_.unstage(commit);
  Status finished = finish_commit(wanted, placement);
  // Before the gate nobody knew how large it would be.
  pace(*commit);
  return finished;
}

// [ENG-1]
[[gnu::always_inline]] inline Status CommitPipeline::commit_locked(const Commit& commit,
                                                                   Placement* placement,
                                                                   DeadMarker* hidden) {
  // [ENG-6] Another commit may have failed while this one waited for the lock.
  if (health_.has_failed()) [[unlikely]]
    return health_.refuse_write();
  // [ENG-4]
  if (commit.rules() != write_rules_.load(std::memory_order_relaxed) &&
      !ASHLAR_MUTANT("rules-not-compared")) {
    return Status::conflict("an index was created or dropped meanwhile; run the transaction again");
  }
  // The next writer would use the same ring.
  if (is_shared_) ASHLAR_TRY(check_lock());
  const SequenceNumber next = last_sequence_ + 1;
  const uint64_t log_before = log_->end();
  const std::size_t begin = active_->used_bytes();
  try {
    ASHLAR_TRY(add_to_log_and_memtable(commit, next, &placement->log_end));
  } catch (const std::bad_alloc&) {
    // [ENG-6]
    if (log_->end() != log_before) health_.fail_for_memory();
    throw;
  }
  last_sequence_ = next;
  placement->sequence = next;
  placement->is_written = true;
  // Both change under the commit lock alone.
  counters_.commits.store(counters_.commits.load(std::memory_order_relaxed) + 1,
                          std::memory_order_relaxed);
  counters_.user_bytes.store(
      counters_.user_bytes.load(std::memory_order_relaxed) + commit.user_bytes(),
      std::memory_order_relaxed);
  if (commit.deletes_ranges()) counters_.last_range_deletion.store(next, std::memory_order_relaxed);
  if (commit.has_deletes()) {
    counters_.last_deletion.store(next, std::memory_order_relaxed);
    counters_.deleting_operations.store(
        counters_.deleting_operations.load(std::memory_order_relaxed) + commit.count(),
        std::memory_order_relaxed);
    unmarked_.add(begin, active_->used_bytes(), commit.count());
    if (unmarked_.are_due()) hidden->take(views_.pointer(), &unmarked_);
  }
  return {};
}

[[gnu::always_inline]] inline Status CommitPipeline::add_to_log_and_memtable(const Commit& commit,
                                                                             SequenceNumber next,
                                                                             uint64_t* log_end) {
  Status logged =
      log_->append(next, commit.bytes(), commit.digest(), log_end, commit.frees_space());
  if (!logged.ok()) {
    health_.note_write_failure(logged);
    return logged;
  }
  // A deletion may have taken what is set aside for it [LOG-9].
  const bool shows_room = !commit.frees_space();
  if (shows_room && health_.is_out_of_space()) health_.note_space_returned();
  const std::vector<Commit::Item>& items = commit.items();
  const uint64_t position = log_->last_operations();
  const bool ends_stretches = empty_stretches_.has_any();
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i % kItemsAtOnce == 1) {  // the first one is needed at once
      const std::size_t end = std::min(i + kItemsAtOnce, items.size());
      for (std::size_t ahead = i; ahead < end; ++ahead) active_->prefetch(items[ahead].hash);
    }
    const Commit::Item& item = items[i];
    active_->add(next, commit.bytes().substr(item.offset, item.size), item.operation, item.hash,
                 position + item.offset);
    if (item.operation.value_is_pointer) note_value_file(item.operation);
    if (item.operation.expires_at_ms != 0) context_.clock.note_deadline();
    if (ends_stretches && item.operation.kind == EntryKind::kSet) [[unlikely]] {
      empty_stretches_.note_set(item.operation.key);
    }
    if (ASHLAR_MUTANT("half-a-commit-visible")) {
      views_.make_visible(next);
      context_.env.sleep(std::chrono::microseconds(1));
    }
  }
  active_->end_commit();
  return {};
}

void CommitPipeline::note_value_file(const Operation& operation) {
  ValuePointer pointer;
  if (!ValuePointer::decode(operation.value, &pointer)) return;
  huge_value_bytes_ += pointer.length;
  huge_values_.note_in_memtable(active_.get(), pointer.file_number);
}

// Of the active memtable. One that is mostly padding need be no longer than all tables, as merges
// can't write more than those for it (docs/internals/decisions/0031-fewer-zeros-for-the-log.md).
[[gnu::always_inline]] inline bool CommitPipeline::has_long_log() const {
  const uint64_t bytes = log_->end() - active_->log_position();
  if (bytes > plan_.memtable_log_bytes) return true;
  return context_.options.durability == Durability::kDisk && bytes > 2 * active_->used_bytes() &&
         bytes > std::max(kPaddedLogBytes, views_.table_bytes());
}

[[gnu::always_inline]] inline Status CommitPipeline::make_room(const Commit& commit) {
  const std::size_t bytes = commit.bytes().size();
  const std::size_t count = commit.count();
  if (has_long_log() || huge_value_bytes_ > plan_.huge_value_bytes) {
    ASHLAR_TRY(end_for_its_files());
  }
  if (active_->ends_early()) ASHLAR_TRY(end_in_order(bytes, count));
  if (active_->ends_with_segment()) ASHLAR_TRY(end_with_segment(bytes, count));
  return active_->fits(bytes, count) ? Status() : replace_full(commit);
}

// For a commit that has found the disk full. Returns Commit::frees_space().
bool CommitPipeline::mark_if_shrinking(Commit* commit) const {
  if (commit->is_essential() ||
      shrinks_data(*commit, LatestState(views_, reader_, last_sequence_))) {
    commit->mark_as_freeing_space();
  }
  return commit->frees_space();
}

// False if there is nothing left to try.
bool CommitPipeline::find_space(const Commit& commit, SpaceRequest* request) {
  request->commit_bytes = commit.bytes().size();
  request->frees_space = commit.frees_space();
  request->deletes_ranges = commit.deletes_ranges();
  const Unlocked unlocked(mutex_);
  return hooks_.find_space(request);
}

[[gnu::always_inline]] inline Status CommitPipeline::finish_commit(Durability durability,
                                                                   const Placement& placement) {
  if (durability == Durability::kProcess && views_.visible() >= placement.sequence)
    return is_shared_ && placement.is_written ? check_lock() : Status();  // [ENG-9]
  ASHLAR_TRY(sync_and_show(placement.log_end, placement.sequence));
  return placement.is_written ? check_lock() : Status();
}

// [ENG-8]
Status CommitPipeline::show(const Placement& placement) {
  return finish_commit(Durability::kProcess, placement);
}

Status CommitPipeline::sync_and_show(uint64_t log_end, SequenceNumber sequence) {
  if (Status synced = log_->sync(log_end); !synced.ok()) {
    health_.note_write_failure(synced);
    return synced;
  }
  views_.make_visible(sequence);
  signal_.notify();
  return {};
}

CommitPipeline::Placement CommitPipeline::newest() const {
  const Locked lock(mutex_);
  return {.log_end = log_->end(), .sequence = last_sequence_};
}

void CommitPipeline::go_first(std::chrono::milliseconds time) {
  if (!health_.writable().ok()) return;  // nobody commits
  if (time.count() > 0) write_turn_.take(time);
  (void)show(newest());  // whoever writes next is told of an error
}

bool CommitPipeline::may_stall_writer(std::size_t commit_bytes) const {
  if (health_.is_deferred() || log_ == nullptr || health_.is_inherited() || health_.has_failed())
    return true;
  if (health_.is_out_of_space() || throttle_.is_active() || write_turn_.is_taken()) return true;
  if (views_.immutable_count() >= kMaximumImmutableMemtables) return true;
  const std::unique_lock lock(mutex_, std::try_to_lock);
  // After a commit that is not visible yet, the next one waits for the same sync [ENG-2].
  return !lock.owns_lock() || views_.visible() < last_sequence_ ||
         !active_->fits(commit_bytes, commit_bytes / (2 * kMemtableBytesPerRecord)) ||
         log_->may_wait(commit_bytes);
}

Status CommitPipeline::check_log_files() {
  ASHLAR_TRY(health_.writable());
  Status named = log_->check_open_segments();
  if (!named.ok()) health_.note_write_failure(named);
  return named;
}

// A cluster's node syncs in every Raft round, so it relies on the WAL's periodic check of its
// files, as durable commits do. After a stat(), Linux also makes the next write update the file's
// inode.
Status CommitPipeline::sync() {
  const bool is_hosted = context_.hosting.threads != nullptr;
  ASHLAR_TRY(is_hosted ? health_.writable() : check_log_files());
  const Placement last = newest();
  return sync_and_show(last.log_end, last.sequence);
}

uint64_t CommitPipeline::log_end() const {
  return newest().log_end;
}

}  // namespace ashlar
