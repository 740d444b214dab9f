// The engine: one open database folder, without transactions, documents or queries.
//
// Engine is a facade. engine_open.cc connects its parts and opens and closes the folder, engine.cc
// has the calls that involve more than one part, engine_history.cc keeps the epochs,
// engine_sharing.cc lends views to other processes, and engine_statistics.cc collects statistics.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/options.h"
#include "ashlar/snapshot.h"
#include "ashlar/statistics.h"
#include "ashlar/value.h"
#include "base/key_space.h"
#include "base/limits.h"
#include "base/try.h"
#include "db/background/compaction_triggers.h"
#include "db/background/damage_watch.h"
#include "db/background/job_runner.h"
#include "db/background/log_maintenance.h"
#include "db/background/log_shedder.h"
#include "db/background/reclaimer.h"
#include "db/background/scheduler.h"
#include "db/background/scrub_schedule.h"
#include "db/background/space_search.h"
#include "db/clock_rewind.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/core/task.h"
#include "db/lent_view.h"
#include "db/log/checkpoint.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_manager.h"
#include "db/memory/memory_pools.h"
#include "db/memory/memtable_supply.h"
#include "db/verification.h"
#include "db/write/commit_pipeline.h"
#include "db/write/commit_relay.h"
#include "db/write/huge_values.h"
#include "db/write/write_throttle.h"
#include "env/env.h"
#include "read/point_reader.h"
#include "read/snapshots.h"
#include "read/user_cursor.h"
#include "read/view_publisher.h"
#include "version/database_id.h"
#include "version/version_set.h"

namespace ashlar {

struct BorrowedView;
class Recovery;

// A call that only forwards is documented in the part that it forwards to. ARCHITECTURE.md gives
// the order in which the parts' locks are taken.
//
// Ownership: one per open folder. Destroying it ends all background work.
// Threads:   any, except for open().
class Engine {
 public:
  // kFollower: it begins no epoch, and its clock follows; see ExpiryClock::follow().
  enum class Role : unsigned char { kLeader, kFollower };
  static Result<std::unique_ptr<Engine>> open(const std::string& path, const Options& options,
                                              Role role = Role::kLeader,
                                              const EngineHosting& hosting = {});
  ~Engine();
  // Stops background work and closes the WAL; only the destructor may follow. An error means that
  // acknowledged commits may be lost; see Database::close().
  Status shut_down();

  // For a server, whose writer must not meet the short segments of a small database. It also ends
  // deferred writing [ENG-10]. To be called right after opening.
  Status keep_usual_log_sizes();

  bool is_inherited() const { return health_.is_inherited(); }
  Status check_process() const { return health_.check_process(); }

  // --- Reading ---
  // Under an EpochGuard of the caller's; found->value is valid under it and while *found lives.
  // `now_ms`: the time by which entries are expired; 0: now.
  Status find(std::string_view key, const Snapshot* snapshot, FoundEntry* found,
              uint64_t now_ms = 0) const;
  // The same in a view that the caller holds.
  Status find_in(const ReadView& view, std::string_view key, SequenceNumber visible,
                 FoundEntry* found, uint64_t now_ms) const {
    return reader_.find_in(view, key, visible, found, now_ms);
  }
  Status find_many(std::span<const std::string_view> keys, const Snapshot* snapshot,
                   const VisitValue& visit, uint64_t now_ms = 0) const {
    return reader_.find_many(keys, snapshot, visit, now_ms);
  }
  Result<PinnedValue> find_pinned(std::string_view key, const Snapshot* snapshot,
                                  const std::shared_ptr<void>* owner = nullptr) const {
    return reader_.find_pinned(key, snapshot, owner);
  }
  void prefetch(std::span<const std::string_view> stored_keys) const {
    reader_.prefetch(stored_keys);
  }
  std::unique_ptr<UserCursor> new_cursor(const CursorBoundsView& bounds, const Snapshot* snapshot,
                                         uint64_t now_ms = 0) const;
  bool may_have_job_records() const;
  // The ranges of users' keys that a deletion of [from, to) removes; see base/job_keys.h.
  std::vector<StoredRange> deleted_parts(std::string_view from, std::string_view to) const;
  Result<uint64_t> estimate_entries(std::string_view from, std::string_view to) const;
  std::shared_ptr<const ReadView> current_view() const { return views_.current(); }
  Snapshot take_snapshot() const { return snapshots_.take(); }
  void hold_newest(uint64_t lifetime_ns, SnapshotRegistry::Hold* hold) const {
    snapshots_.hold_newest(lifetime_ns, hold);
  }
  void release(SnapshotRegistry::Hold* hold) const { snapshots_.registry().release(hold); }
  const std::shared_ptr<SnapshotRegistry>& snapshot_registry() const {
    return snapshots_.shared_registry();
  }
  // Whether a caller's snapshot, null for none, is not one of this engine's; and what he is told.
  bool is_foreign(const Snapshot* snapshot) const {
    return snapshot != nullptr && !snapshots_.has_taken(*snapshot);
  }
  Status refuse_snapshot() const;

  // --- Writing ---
  uint64_t write_rules() const { return commits_.write_rules(); }
  void set_write_rules(uint64_t rules) {
    commits_.set_write_rules(rules);
    outdate_leases();
  }
  Status set(std::string_view key, std::string_view value, const WriteOptions& options,
             uint64_t rules = 0);
  Status write(Commit* commit, std::optional<Durability> durability) {
    return commits_.write(commit, durability);
  }
  Status write_through(CommitGate* gate, Commit* commit, std::optional<Durability> durability) {
    if (CommitRelay* const to = relay()) [[unlikely]]
      return to->commit(gate, commit);
    return commits_.write_through(gate, commit, durability);
  }
  bool may_stall_writer(std::size_t commit_bytes) const {
    return commits_.may_stall_writer(commit_bytes) || clock_keeper_.must_rewind();
  }
  // Whether a write found the disk full, and no set has succeeded since.
  bool is_out_of_space() const { return health_.is_out_of_space(); }
  // For a host whose databases share a full disk: whether a commit leads to less data, and
  // the release of all space that this database can do without, for which the caller waits.
  bool shrinks_data(const Commit& commit) const;
  void release_space();
  // False if the folder has never had a head or another key of the server.
  bool has_collection_format() const { return versions_.has_collection_format(); }
  // The version that a release must support to open the folder; at least kBaselineFormat.
  uint64_t format_version() const { return versions_.format_version(); }
  // Durably raises format_version() to `version` if it is lower. kUnsupported above kNewestFormat.
  Status require_format(uint64_t version);
  // The newest version of the release that created the database; see version/database_id.h.
  uint64_t creator_format() const { return ashlar::creator_format(versions_.database_id()); }
  // Whether a write may raise the version without the operator: the database is no replica or
  // shard, and whatever has a copy of it is likely to support the version.
  bool may_raise_format(uint64_t version) const;
  // Makes sure that the manifest durably names the format that a set needs. To be called, without
  // the commit lock, before committing a set that may be a head or have a system key.
  Status require_format_for(std::string_view key, std::string_view value, uint64_t expiry) {
    if (key == kFormatKey) return require_format(decode_format_record(value));  // [FMT-2]
    const bool is_missing = needs_collection_format(key, expiry) && !has_collection_format();
    return is_missing ? write_format(kCollectionFormat) : Status();
  }
  void stop_yielding_to_readers() { throttle_.stop_yielding_to_readers(); }
  void count_conflict() { counters_.conflicts.fetch_add(1, std::memory_order_relaxed); }
  void go_first(std::chrono::milliseconds time) { commits_.go_first(time); }
  void end_turn() noexcept { commits_.end_turn(); }
  WriteTurn& write_turn() { return commits_.write_turn(); }
  // Adds a set to the commit, after writing a huge value to a value file of its own. key and value
  // have been checked and must outlive the commit, which is that of a BegunCommit.
  Status add_set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
                 Commit* commit) {
    if (value.size() >= kHugeValueBytes && (commit->is_copy() || relay() == nullptr)) {
      return huge_values_.add_huge_set(key, value, expires_at_ms, commit);
    }
    commit->set(key, value, expires_at_ms, false);
    return {};
  }
  // Gives up what add_set() has written for a commit that was not written, if there is any; see
  // begun_commit.h.
  void abandon(Commit* commit) noexcept { huge_values_.abandon(commit); }
  Status sync() { return commits_.sync(); }
  // The moment at which something written now expires; 0 for a ttl of zero. Any other ttl calls
  // ClockKeeper::rewind_if_ahead().
  Result<uint64_t> expiry_of(std::chrono::milliseconds ttl) const;

  // --- Change feeds and replication ---
  SequenceNumber last_visible() const { return views_.visible(); }
  // The WAL position after the newest commit, visible or not. Not in a read-only database.
  uint64_t log_end() const { return log_.writer()->end(); }
  CommitSignal& commit_signal() const { return commits_.signal(); }
  LogBacklog& backlog() const { return log_.backlog(); }
  void set_log_retention(uint64_t bytes) { log_.set_backlog_limit(bytes); }
  ExpiryClock& clock() const { return context_.clock; }
  ClockKeeper& clock_keeper() const { return clock_keeper_; }
  bool has_history() const { return versions_.has_history(); }
  History history() const { return versions_.history(); }
  // Begins the first epoch, and with it the backlog, unless there is one.
  Status require_history();
  // For a replica: takes its primary's history, which includes its own last state.
  Status adopt_history(const History& history);
  // For a promotion, while nothing commits. Does nothing without a history.
  Status begin_epoch();
  // From now on write_through() calls the relay; null ends that. No commit may be under way.
  void set_relay(CommitRelay* to) { relay_.store(to, std::memory_order_release); }
  CommitRelay* relay() const { return relay_.load(std::memory_order_acquire); }
  // write_through() past the relay, with Durability::kProcess.
  Status write_directly(CommitGate* gate, Commit* commit) {
    return commits_.write_through(gate, commit, Durability::kProcess);
  }

  // --- Lending views to other processes ---
  // From the first call on, memtables and images are in the budget's shared memory.
  Result<SharedPage*> share_memory();
  // After that call. `readers` must outlive the result. After kConflict, another call may succeed.
  Result<std::unique_ptr<LentView>> lend_view(const std::atomic<uint64_t>* readers,
                                              ViewDescription* description);
  void outdate_leases() { views_.outdate_leases(); }
  void on_outdated_leases(std::function<void()> listener) {
    views_.on_outdated_leases(std::move(listener));
  }
  void note_scan_costs(uint64_t cost, uint64_t further_runs) {
    triggers_.note_scan_costs(cost, further_runs);
  }
  // A read-only engine without files of its own, which has this one view for ever. So [LEASE-5] no
  // reader can come to a view that lacks the versions of its snapshot. `slot` must outlive it.
  static Result<std::unique_ptr<Engine>> borrow(const std::string& path, Options options,
                                                BorrowedView view, LeaseSlot* slot);
  // For such an engine: see CommitPipeline::follow().
  void follow(SequenceNumber visible) {
    if (visible > last_visible()) commits_.follow(visible);
  }

  // --- Background ---
  Status flush() { return scheduler_.flush(); }
  // Once *abandoned is set and wake_waiters() is called, it ends with kAborted, and the compaction
  // goes on in the background.
  Status compact(const std::atomic<bool>* abandoned = nullptr);
  void wake_waiters() {
    scheduler_.wake();
    reclaimer_.wake();
  }
  Status wait_for_background();
  // Lets a layer above work in the background, between the engine's own maintenance. Tasks that
  // have not begun when the engine is closed are dropped.
  void submit_maintenance(std::function<void()> task) {
    tasks_.submit(Lane::kMaintenance, {}, std::move(task));
  }
  void submit_maintenance_after(std::chrono::milliseconds delay, std::function<void()> task) {
    tasks_.submit(Lane::kMaintenance, delay, std::move(task));
  }
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
            const std::function<bool()>& ready) const {
    tasks_.wait(lock, condition, ready);
  }

  // --- Maintenance ---
  Status verify(const std::function<bool(uint64_t done, uint64_t total)>& progress,
                VerifyFindings* findings) const {
    ASHLAR_TRY(health_.start_writing());
    return Verification(context_, versions_, views_, log_, huge_values_).verify(progress, findings);
  }
  Statistics statistics() const;
  const JobLog& job_log() const { return jobs_.job_log(); }
  // Null in a read-only database, and while writing is deferred [ENG-10].
  const LogWriter* log_writer() const { return log_.writer(); }
  // Whether there may be more, or other files, in the folder than when it was opened read-only.
  // [RO-2] True if any commit returned before this call that the engine does not show.
  bool is_outdated() const;

  // --- Checkpoints ---
  // A copy of the database at this moment, in a new folder that appears when it is complete. Tables
  // and value files are linked where the file system can. Writers go on meanwhile.
  //   kInvalidArgument  there is something called `destination`.
  //   kBusy             only if opened read-only: the writer took files away; open anew, try again.
  Status checkpoint(const std::string& destination,
                    CheckpointLog log = CheckpointLog::kUnflushed) const;
  // The same into `folder`, which is empty, except that `place` sees to tables and value files, and
  // the folder's entries are not synced.
  Status write_checkpoint(const std::string& folder, const PlaceCheckpointFile& place,
                          CheckpointInfo* info,
                          CheckpointLog log = CheckpointLog::kUnflushed) const;
  // For a copy that may not be the only one of its kind: a log archive, or a folder of backups,
  // must not take it for another.
  Status become_another_database() { return versions_.become_another(); }

  const std::string& path() const { return context_.path; }
  void log_warning(std::string_view message) const { context_.log(LogLevel::kWarning, message); }
  const std::string& log_archive() const { return context_.options.log_archive; }
  bool read_only() const { return context_.options.read_only; }
  uint64_t now_ms() const { return context_.clock.now_ms(); }
  ShardedCounter& gets() const { return counters_.gets; }
  LatencyHistogram& get_latency() const { return counters_.get_latency; }
  Env& env() const { return context_.env; }
  MemoryBudget& memory_budget() const { return pools_.budget; }
  void set_extra_cache_bytes(std::size_t bytes) { memory_.set_extra_cache_bytes(bytes); }
  const EngineHosting& hosting() const { return context_.hosting; }

 private:
  Engine(const std::string& path, const Options& options, Env& env, const EngineHosting& hosting);

  // How the lower parts reach the ones above them.
  TaskRunner::Hooks task_hooks();
  MemoryManager::Hooks memory_hooks();
  HugeValues::Hooks huge_value_hooks();
  CommitPipeline::Hooks commit_hooks();

  // Waits for a compaction, or until the background is idle. False if no job has ended meanwhile.
  Result<bool> wait_for_job();
  Status flush_and_merge_everything(const std::atomic<bool>* abandoned);
  Status admit_range_deletion();
  Status write_format(uint64_t version);

  Status write_history(History history);
  Status begin_epoch_at_opening();

  Status open_folder(uint64_t log_limit, Role role);
  Result<bool> claim_folder();
  Recovery new_recovery(uint64_t log_limit = UINT64_MAX);
  bool may_defer_writing(Role role) const;
  Status recover(uint64_t log_limit, Role role);
  Status start_deferred_writing(const LogEnd& end);
  void limit_deferral(std::chrono::milliseconds delay);
  void start_background_work();
  Status close_log();
  void close();
  void note_end_of_log();

  // Each part refers only to those before it.
  EngineContext context_;
  std::unique_ptr<FileLock> lock_;
  mutable Counters counters_;
  mutable MemoryPools pools_;
  VersionSet versions_;
  Health health_;
  TaskRunner tasks_;
  ViewPublisher views_;
  Snapshots snapshots_;
  PointReader reader_;
  MemoryManager memory_;
  MemtableSupply memtables_;
  mutable LogRetention log_;
  HugeValues huge_values_;
  WriteThrottle throttle_;
  CommitPipeline commits_;
  JobRunner jobs_;
  DamageWatch damage_;
  Scheduler scheduler_;
  LogMaintenance log_maintenance_;
  Reclaimer reclaimer_;
  SpaceSearch space_search_;
  LogShedder shedder_;
  CompactionTriggers triggers_;
  ScrubSchedule scrub_;
  mutable ClockKeeper clock_keeper_{*this};

  // For start_deferred_writing(), which may call a listener that asks for statistics. Taken before
  // the locks of all parts.
  std::recursive_mutex start_mutex_;
  std::atomic<bool> runs_background_work_{false};
  Mutex history_mutex_;  // one change of the history at a time; taken before the manifest's lock
  Mutex sharing_mutex_;  // for share_memory(); taken before the commit lock
  std::atomic<CommitRelay*> relay_{nullptr};
};

}  // namespace ashlar
