// The way of a commit: pace, log, memtable, visible.
//
// The steps that each commit takes are always inlined, and what is rare is kept out of them: most
// of them take less than a call, and the registers that it saves.
#include <algorithm>
#include <new>
#include <utility>

#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "db/engine.h"
#include "db/write/commit_size.h"

namespace ashlar {
namespace {

// Every how many writes of a thread one is timed.
constexpr unsigned kLatencySampling = 32;
// The places in the memtable of so many operations are asked for in one go (base/prefetch.h).
constexpr std::size_t kItemsAtOnce = 32;
// Of a commit on a full disk: the jobs that have the log's room mostly make more, but they can
// fail.
constexpr int kMostWaitsForBallast = 32;
// A log that is mostly padding may be so long in the smallest database.
constexpr uint64_t kPaddedLogBytes = uint64_t{8} << 20;

bool sample_this_call() {
  thread_local unsigned calls = 0;
  return calls++ % kLatencySampling == 0;
}

[[gnu::cold]] Status refuse_commit(const Commit& commit, std::size_t bytes, std::size_t limit) {
  return Status::too_large("commit of " + std::to_string(commit.count()) + " operations takes " +
                           std::to_string(bytes) + " bytes of memory: the limit is " +
                           std::to_string(limit) +
                           ", an eighth of memory_budget but at most 96 MiB");
}

[[gnu::cold]] Status refuse_ttl(std::chrono::milliseconds ttl) {
  return Status::invalid_argument("ttl is negative: " + std::to_string(ttl.count()) + " ms");
}

}  // namespace

Status Engine::set(std::string_view key, std::string_view value, const WriteOptions& options,
                   uint64_t rules) {
  const bool timed = sample_this_call();
  const uint64_t start = timed ? env_.monotonic_ns() : 0;
  ASHLAR_TRY(check_stored_key(key));
  ASHLAR_TRY(check_value(value));
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, expiry_of(options.ttl));
  BegunCommit begun(*this, rules);
  Commit& commit = *begun;
  ASHLAR_TRY(add_set(key, value, expires_at_ms, &commit));
  ASHLAR_TRY(write(&commit, options.durability));
  if (timed) set_latency_.add(env_.monotonic_ns() - start);
  return {};
}

Result<uint64_t> Engine::expiry_of(std::chrono::milliseconds ttl) const {
  if (ttl.count() == 0) return uint64_t{0};
  if (ttl.count() < 0) return refuse_ttl(ttl);
  return clock_.now_ms() + static_cast<uint64_t>(ttl.count());
}

Status Engine::check_process() const {
  if (!is_inherited()) [[likely]]
    return {};
  return Status::read_only(path_ + " was opened by a process that this one was forked from");
}

Status Engine::refuse_write() const {
  ASHLAR_TRY(check_process());
  if (options_.read_only) return Status::read_only(path_ + " was opened read-only");
  const std::lock_guard lock(background_mutex_);
  return failure_;
}

[[gnu::always_inline]] inline Status Engine::check_size(const Commit& commit) const {
  const std::size_t limit = commit_limit(budget_.total());
  const std::size_t bytes = commit.bytes().size() + commit.count() * kMemtableBytesPerRecord;
  return bytes <= limit ? Status() : refuse_commit(commit, bytes, limit);
}

Status Engine::write(Commit* commit, std::optional<Durability> durability) {
  const Durability wanted = durability.value_or(options_.durability);
  uint64_t log_end = 0;
  SequenceNumber sequence = 0;
  DeadMarker hidden;
  Status status = writable();
  if (status.ok() && !commit->empty()) {
    write_turn_.wait();
    // Asked for here, its place in the memtable is near when the log has its copy.
    active_buckets_.prefetch(commit->items().front().hash);
    commit->seal(commit_time_us());
    status = check_size(*commit);
    if (status.ok()) {
      pace(*commit);
      std::unique_lock lock(commit_mutex_);
      for (SpaceSearch search;;) {
        status = make_room(&lock, *commit);
        if (status.ok()) status = commit_locked(*commit, &log_end, &sequence, &hidden);
        if (status.ok()) {
          show_at_once(wanted, sequence);
          break;
        }
        if (!status.is(StatusCode::kNoSpace) || !find_space(&lock, *commit, &search)) break;
      }
    }
  }
  hidden.mark();
  if (!status.ok() || sequence == 0) {
    abandon(commit);
    return status;
  }
  unstage(commit);
  return finish_commit(wanted, log_end, sequence);
}

Status Engine::write_through(CommitGate* gate, Commit* commit,
                             std::optional<Durability> durability) {
  const Durability wanted = durability.value_or(options_.durability);
  uint64_t log_end = 0;
  SequenceNumber sequence = 0;
  const Status status = commit_through(gate, commit, wanted, &log_end, &sequence);
  if (!status.ok() || sequence == 0) {
    abandon(commit);
    return status;
  }
  unstage(commit);
  const Status finished = finish_commit(wanted, log_end, sequence);
  // Before the gate nobody knew how large it would be.
  pace(*commit);
  return finished;
}

[[gnu::always_inline]] inline void Engine::pace(const Commit& commit) {
  pacer_.pace(Memtable::record_bytes(commit.bytes().size(), commit.count()), commit.count(),
              busy_readers_.lack_processors());
  log_->pause_if_nearly_full(commit.bytes().size());
}

Status Engine::commit_through(CommitGate* gate, Commit* commit, Durability durability,
                              uint64_t* log_end, SequenceNumber* sequence) {
  ASHLAR_TRY(writable());
  write_turn_.wait();
  if (!commit->empty()) active_buckets_.prefetch(commit->items().front().hash);  // as in write()
  std::unique_lock lock(commit_mutex_);
  for (SpaceSearch search;;) {
    const SequenceNumber looked_at = last_sequence_;
    Status passed;
    {
      const LatestState latest(*this);
      passed = gate->pass(latest, commit);
    }
    if (!passed.ok() || commit->empty()) {
      const uint64_t end = log_->end();
      lock.unlock();
      const Status shown = show(end, looked_at);
      return passed.ok() ? shown : passed;
    }
    commit->seal(commit_time_us());
    ASHLAR_TRY(check_size(*commit));
    Status status = make_room(&lock, *commit);
    // Waiting for room lets others commit in between.
    if (status.ok() && last_sequence_ != looked_at) continue;
    DeadMarker hidden;
    if (status.ok()) status = commit_locked(*commit, log_end, sequence, &hidden);
    if (status.is(StatusCode::kNoSpace) && find_space(&lock, *commit, &search)) continue;
    ASHLAR_TRY(status);
    gate->committed(*sequence);
    show_at_once(durability, *sequence);
    lock.unlock();
    write_turn_.end();
    hidden.mark();
    return {};
  }
}

// [ENG-1]
[[gnu::always_inline]] inline Status Engine::commit_locked(const Commit& commit, uint64_t* log_end,
                                                           SequenceNumber* sequence,
                                                           DeadMarker* hidden) {
  // [ENG-6] Another commit may have failed while this one waited for the lock.
  if (failed_.load(std::memory_order_relaxed)) [[unlikely]]
    return refuse_write();
  // [ENG-4]
  if (commit.rules() != write_rules_.load(std::memory_order_relaxed) &&
      !ASHLAR_MUTANT("rules-not-compared")) {
    return Status::conflict("an index was created or dropped meanwhile; run the transaction again");
  }
  const SequenceNumber next = last_sequence_ + 1;
  const uint64_t log_before = log_->end();
  const std::size_t begin = active_->used_bytes();
  try {
    ASHLAR_TRY(add_to_log_and_memtable(commit, next, log_end));
  } catch (const std::bad_alloc&) {
    // [ENG-6]
    if (log_->end() != log_before) fail_for_memory();
    throw;
  }
  last_sequence_ = next;
  *sequence = next;
  // Both change under the commit lock alone.
  commits_.store(commits_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  user_bytes_.store(user_bytes_.load(std::memory_order_relaxed) + commit.user_bytes(),
                    std::memory_order_relaxed);
  if (commit.has_deletes()) {
    unmarked_.add(begin, active_->used_bytes(), commit.count());
    if (unmarked_.are_due()) hidden->take(view_, &unmarked_);
  }
  return {};
}

// [ENG-2] If everything before it is visible; behind a commit that waits for the disk,
// finish_commit() waits with it. If so, nobody else has anything to make visible, and nothing is
// exchanged.
void Engine::show_at_once(Durability durability, SequenceNumber sequence) {
  if (durability == Durability::kProcess &&
      visible_.load(std::memory_order_acquire) == sequence - 1) {
    visible_.store(sequence, std::memory_order_release);
  }
}

[[gnu::always_inline]] inline Status Engine::add_to_log_and_memtable(const Commit& commit,
                                                                     SequenceNumber next,
                                                                     uint64_t* log_end) {
  Status logged =
      log_->append(next, commit.bytes(), commit.digest(), log_end, commit.only_deletes());
  if (!logged.ok()) {
    note_write_failure(logged);
    return logged;
  }
  // A deletion may have taken what is set aside for it [LOG-9].
  const bool shows_room = !commit.only_deletes();
  if (shows_room && out_of_space_.load(std::memory_order_relaxed)) note_space_returned();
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
    if (ends_stretches && item.operation.kind == EntryKind::kSet) [[unlikely]] {
      empty_stretches_.note_set(item.operation.key);
    }
    if (ASHLAR_MUTANT("half-a-commit-visible")) {
      make_visible(next);
      env_.sleep(std::chrono::microseconds(1));
    }
  }
  active_->end_commit();
  return {};
}

// [ENG-8]
Status Engine::show(uint64_t log_end, SequenceNumber sequence) {
  return finish_commit(Durability::kProcess, log_end, sequence);
}

void Engine::go_first(std::chrono::milliseconds time) {
  if (!log_) return;  // read-only: nobody commits
  write_turn_.take(time);
  std::unique_lock lock(commit_mutex_);
  const SequenceNumber sequence = last_sequence_;
  const uint64_t end = log_->end();
  lock.unlock();
  (void)show(end, sequence);  // whoever writes next is told of an error
}

[[gnu::always_inline]] inline Status Engine::finish_commit(Durability durability, uint64_t log_end,
                                                           SequenceNumber sequence) {
  if (durability == Durability::kProcess && visible_.load(std::memory_order_relaxed) >= sequence) {
    return {};
  }
  return sync_and_show(log_end, sequence);
}

Status Engine::sync_and_show(uint64_t log_end, SequenceNumber sequence) {
  if (Status synced = log_->sync(log_end); !synced.ok()) {
    note_write_failure(synced);
    return synced;
  }
  make_visible(sequence);
  return {};
}

void Engine::make_visible(SequenceNumber sequence) {
  SequenceNumber visible = visible_.load(std::memory_order_relaxed);
  while (visible < sequence &&
         !visible_.compare_exchange_weak(visible, sequence, std::memory_order_acq_rel)) {
  }
}

// Of the active memtable. One that is mostly padding need be no longer than all tables, as merges
// can't write more than those for it (docs/decisions/0031-fewer-zeros-for-the-log.md).
[[gnu::always_inline]] inline bool Engine::has_long_log() const {
  const uint64_t bytes = log_->end() - active_->log_position();
  if (bytes > plan_.memtable_log_bytes) return true;
  return options_.durability == Durability::kDisk && bytes > 2 * active_->used_bytes() &&
         bytes > std::max(kPaddedLogBytes, table_bytes_.load(std::memory_order_relaxed));
}

[[gnu::always_inline]] inline Status Engine::make_room(std::unique_lock<FairMutex>* lock,
                                                       const Commit& commit) {
  const std::size_t bytes = commit.bytes().size();
  const std::size_t count = commit.count();
  if (has_long_log() || huge_value_bytes_ > plan_.huge_value_bytes) {
    ASHLAR_TRY(end_for_its_files());
  }
  if (active_->ends_early()) ASHLAR_TRY(end_in_order(bytes, count));
  if (active_->ends_with_segment()) ASHLAR_TRY(end_with_segment(bytes, count));
  return active_->fits(bytes, count) ? Status() : replace_full(lock, commit);
}

Status Engine::replace_full(std::unique_lock<FairMutex>* lock, const Commit& commit) {
  const std::size_t bytes = commit.bytes().size();
  const std::size_t count = commit.count();
  while (!active_->fits(bytes, count)) {
    if (immutable_count_.load(std::memory_order_acquire) < kMaximumImmutableMemtables) {
      ASHLAR_TRY(replace_active(log_->end(), bytes, count, true));
      schedule_flush();
      continue;
    }
    const Status waited = wait_for_flush(lock);
    ASHLAR_TRY(writable());
    // [ENG-5] On a full disk deletions may fill one memtable more than others.
    const bool may_use_reserve =
        waited.is(StatusCode::kNoSpace) && commit.only_deletes() &&
        immutable_count_.load(std::memory_order_acquire) == kMaximumImmutableMemtables;
    if (!may_use_reserve) ASHLAR_TRY(waited);
    if (may_use_reserve && !active_->fits(bytes, count)) {
      ASHLAR_TRY(replace_active(log_->end(), bytes, count, true));
    }
  }
  return {};
}

// Unless another flush runs, or flushes leave runs: of these fewer and larger ones are better.
Status Engine::end_in_order(std::size_t bytes, std::size_t count) {
  if (!flushes_settle_.load(std::memory_order_relaxed) ||
      immutable_count_.load(std::memory_order_acquire) > 0) {
    return {};
  }
  return end_early(log_->end(), bytes, count);
}

// Unless writers would be slowed down for it, or flushes have to write the values all the same. One
// of a single segment is nearly full anyway, and has no values stay in the log unless it ends here.
Status Engine::end_with_segment(std::size_t bytes, std::size_t count) {
  const std::size_t waiting = immutable_count_.load(std::memory_order_acquire);
  const bool pays =
      wants_single_segment(plan_.memtable_bytes) ||
      (flushes_share_.load(std::memory_order_relaxed) && waiting + 1 < kMaximumImmutableMemtables);
  if (!pays || waiting >= kMaximumImmutableMemtables) return {};
  const std::optional<uint64_t> start = log_->begin_segment_for(bytes);
  return start ? end_early(*start, bytes, count) : Status();
}

// Nothing has to be done here, so that a lack of memory is no error.
Status Engine::end_early(uint64_t log_position, std::size_t bytes, std::size_t count) {
  const Status replaced = replace_active(log_position, bytes, count, true);
  if (replaced.is(StatusCode::kOutOfMemory)) return {};
  ASHLAR_TRY(replaced);
  schedule_flush();
  return {};
}

// Many small commits that waited for the disk, or huge values: their log, or the values' files, are
// much larger than their memtable, and all of them would be kept until that is full, the log read
// by a recovery and the files overwritten long since.
Status Engine::end_for_its_files() {
  if (active_->empty() || immutable_count_.load(std::memory_order_acquire) > 0) return {};
  ASHLAR_TRY(replace_active(log_->end(), 0, 0, true));
  schedule_flush();
  return {};
}

// What can be done for a commit that finds the disk full: the end of a job that has borrowed the
// log's room to make more; a flush, as the log need not keep what lies in tables; for deletions
// also the end of merges, which take room for a while. False if there is nothing left to try.
bool Engine::find_space(std::unique_lock<FairMutex>* lock, const Commit& commit,
                        SpaceSearch* search) {
  const bool deletes = commit.only_deletes();
  const bool flushed = active_->empty() && immutable_count_.load(std::memory_order_acquire) == 0;
  lock->unlock();
  bool may_help = search->waits < kMostWaitsForBallast && wait_for_ballast();
  if (may_help) {
    ++search->waits;
  } else if (search->attempts <= (deletes ? 1 : 0) && (deletes || !flushed)) {
    // Whether they succeeded shows when the commit is tried again.
    static_cast<void>(search->attempts++ == 0 ? flush() : wait_for_merges());
    collect_retired();
    may_help = true;
  }
  lock->lock();
  return may_help;
}

// Only where pacing could not keep writers slow enough, or flushing fails. Gives up the commit
// lock meanwhile.
Status Engine::wait_for_flush(std::unique_lock<FairMutex>* commit_lock) {
  const uint64_t begun = memtables_begun_.load();
  commit_lock->unlock();
  const uint64_t start = env_.monotonic_ns();
  const uint64_t failures = failures_of(flush_results_);
  schedule_flush();  // again, if memory ran out where it was last scheduled
  std::unique_lock lock(background_mutex_);
  // The first writer who wakes takes the place that a flush has left, for all of them.
  const auto has_room = [&] {
    return immutable_count_.load(std::memory_order_acquire) < kMaximumImmutableMemtables ||
           memtables_begun_.load() != begun;
  };
  const Status waited = wait_for_jobs(&lock, flush_results_, failures, [&] {
    return has_room() || failed_.load() || stopping_.load();
  });
  pacer_.add_wait_us((env_.monotonic_ns() - start) / 1000);
  lock.unlock();
  commit_lock->lock();
  return has_room() ? Status() : waited;
}

Status Engine::replace_active(uint64_t log_position, std::size_t bytes, std::size_t count,
                              bool keep_old) {
  DeadMarker hidden;
  hidden.take(view_, &unmarked_);
  hidden.mark();
  const std::size_t least = (bytes + count * kMemtableBytesPerRecord) * 5 / 4 + (64 << 10);
  std::shared_ptr<Memtable> fresh;
  if (least <= plan_.memtable_bytes) {
    const std::lock_guard lock(view_mutex_);
    fresh = std::exchange(next_memtable_, nullptr);
  }
  if (fresh != nullptr) {
    fresh->begin_log_at(log_position);
  } else {
    ASHLAR_TRY_ASSIGN(fresh, Memtable::create(std::max(plan_.memtable_bytes, least), log_position,
                                              &memtable_memory_));
    if (count > 0) fresh->prepare_to_follow(*active_, true);
  }
  const std::lock_guard lock(view_mutex_);
  auto next = new_view(*view_owner_);
  if (keep_old) next->immutables.insert(next->immutables.begin(), next->active);
  next->active = fresh;
  memtables_begun_.fetch_add(1);
  publish_view(std::move(next));
  active_ = std::move(fresh);
  huge_value_bytes_ = 0;
  active_->show_buckets_to(&active_buckets_);
  return {};
}

void Engine::note_write_failure(const Status& status) {
  if (status.is(StatusCode::kNoSpace) || status.is(StatusCode::kBusy) ||
      status.is(StatusCode::kTooLarge)) {
    if (status.is(StatusCode::kNoSpace) && !out_of_space_.exchange(true)) {
      tell({.kind = Event::Kind::kSpaceExhausted, .message = status.message()});
    }
    return;
  }
  {
    const std::lock_guard lock(background_mutex_);
    if (failed_.load()) return;
    failure_ = Status::read_only(
        "the log could not be written, so that " + path_ +
        " takes no more writes until it is opened anew: " + std::string(status.message()));
    failed_.store(true, std::memory_order_release);
  }
  background_changed_.notify_all();
  log(LogLevel::kError, status.to_string());
  tell({.kind = Event::Kind::kBecameReadOnly, .message = status.message()});
}

void Engine::fail_for_memory() noexcept {
  {
    const std::lock_guard lock(background_mutex_);
    if (failed_.load()) return;
    failure_ = std::move(spare_failure_);
    failed_.store(true, std::memory_order_release);
  }
  background_changed_.notify_all();
}

void Engine::note_space_returned() {
  if (out_of_space_.exchange(false)) {
    tell({.kind = Event::Kind::kSpaceReturned, .message = "writes succeed again"});
  }
}

Status Engine::sync() {
  ASHLAR_TRY(writable());
  SequenceNumber sequence = 0;
  uint64_t end = 0;
  {
    const std::lock_guard lock(commit_mutex_);
    sequence = last_sequence_;
    end = log_->end();
  }
  return sync_and_show(end, sequence);
}

}  // namespace ashlar
