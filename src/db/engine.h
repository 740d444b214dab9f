// The engine: one open database folder, without transactions, documents or queries.
//
// One file for each thing that it does: engine_open.cc, engine_write.cc, engine_read.cc,
// engine_read_many.cc, engine_background.cc (flushes, merges, the log), engine_tidying.cc (what is
// merged while nobody writes), engine_values.cc (huge values), engine_images.cc (files in memory),
// engine_memory.cc (caches, memtables), engine_checkpoint.cc, engine_care.cc (verify, statistics).
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "ashlar/options.h"
#include "ashlar/snapshot.h"
#include "ashlar/statistics.h"
#include "ashlar/value.h"
#include "base/epoch.h"
#include "base/fair_mutex.h"
#include "base/latency_histogram.h"
#include "base/limits.h"
#include "base/memory_budget.h"
#include "base/sharded_counter.h"
#include "compaction/job_context.h"
#include "compaction/merge_parts.h"
#include "compaction/picker.h"
#include "compaction/tidying.h"
#include "db/background/range_costs.h"
#include "db/background/scrubber.h"
#include "db/log/log_archive.h"
#include "db/memory/memory_plan.h"
#include "db/write/busy_readers.h"
#include "db/write/commit.h"
#include "db/write/latest_state.h"
#include "db/write/write_pacer.h"
#include "db/write/write_turn.h"
#include "env/env.h"
#include "env/forks.h"
#include "env/thread_pool.h"
#include "read/dead_marker.h"
#include "read/empty_stretches.h"
#include "read/expiry_clock.h"
#include "read/many_values.h"
#include "read/old_views.h"
#include "read/range_sources.h"
#include "read/read_view.h"
#include "read/snapshot_registry.h"
#include "read/user_cursor.h"
#include "table/cache/page_cache.h"
#include "table/cache/value_cache.h"
#include "version/version_set.h"
#include "wal/log_reader.h"
#include "wal/log_writer.h"

namespace ashlar {

// An entry as a reader sees it: live, its value brought from wherever it lies.
struct FoundEntry {
  // Set by the caller: without it a large value, which may be on the disk, is not looked for.
  bool wants_value = true;
  bool is_large = false;   // whether that is so
  std::string_view value;  // into `owner`, `buffer`, or memory that the caller's EpochGuard holds
  uint64_t expires_at_ms = 0;
  SequenceNumber sequence = 0;
  TableLookup lookup;
  std::string buffer;
};

// What Engine::verify() has read and found.
struct VerifyFindings {
  uint64_t files = 0;
  uint64_t bytes = 0;
  uint64_t entries = 0;
  std::vector<std::string> problems;
};

// A table or value file that belongs to a checkpoint.
struct CheckpointFile {
  std::string source;  // its path, where it may be no more if another process writes
  const File& open;    // the same file, while the checkpoint is made
  std::string name;    // in the copy
  uint64_t bytes = 0;
  uint32_t checksum = 0;           // as the manifest has it
  std::function<Status()> verify;  // all of it; the same
};

// The moment of a checkpoint.
struct CheckpointInfo {
  SequenceNumber last_sequence = 0;
  uint64_t log_position = 0;  // where the original's log goes on
  uint64_t taken_us = 0;      // no commit in it is younger
  uint64_t database_id = 0;   // the original's
};

// Looks at the newest state at the moment of a commit: no other commit can come between what it
// sees and what is written.
class CommitGate {
 public:
  virtual ~CommitGate() = default;
  // May fill the commit, or clear it: then nothing is written. Called again if others committed
  // meanwhile; what it fills in must then be made anew. An error ends the commit, and nothing is
  // written.
  virtual Status pass(const LatestState& latest, Commit* commit) = 0;
  // Called under the commit lock once the commit is in log and memtable, before any later one, and
  // before anybody sees it.
  virtual void committed(SequenceNumber) {}
};

// Ownership: one per open folder. Destroying it ends all background work.
// Threads:   any, except for open().
// Lock order: tree_mutex_, the VersionSet's apply_mutex_, view_mutex_, background_mutex_.
//             commit_mutex_ comes before the last two, and is never held together with the first
//             two, nor while its holder waits for a flush or a merge.
// Invariants:
// [ENG-1] Sequences are assigned, logged and added to the memtable in one order, under
//         commit_mutex_.
// [ENG-2] Commits become visible in that order, and none that asked for the disk before it is on
//         it.
// [ENG-3] A reader takes the view before the sequence, and begins anew if there is another view
//         then: so the view has all that the sequence sees.
// [ENG-4] A commit made under other rules (write_rules) than those of the moment at which it would
//         take effect fails with kConflict; nothing is written.
// [ENG-5] On a full disk, commits that only delete may fill one memtable more than others.
// [ENG-6] If memory runs out when the log has a commit, but the memtable has not, no other is
//         taken until the database is opened anew.
// [ENG-7] A flush or merge that finds the disk full is run again with the log's ballast: once it
//         is done, parts of the log or its inputs can go.
// [ENG-8] What a commit is refused for is visible when its writer is told.
class Engine {
 public:
  static Result<std::unique_ptr<Engine>> open(const std::string& path, const Options& options);
  ~Engine();

  // Whether a parent process opened it: it has the folder, the log and the threads; here there is
  // only a copy of its memory. To be neither written to nor destroyed.
  bool is_inherited() const { return forks_ != fork_count(); }
  // kReadOnly if so. Who writes asks before he takes a lock: another thread of the parent's may
  // have held it when the process was forked.
  Status check_process() const;

  // --- Reading (engine_read.cc) ---
  // Under an EpochGuard of the caller's; found->value is valid under it and while *found lives.
  // `now_ms`: the time by which entries are expired; 0: now.
  Status find(std::string_view key, const Snapshot* snapshot, FoundEntry* found,
              uint64_t now_ms = 0) const;
  // The values of several keys, all at one moment; they wait for memory together, or for the disk.
  // `visit` gets them in any order, one at a time, and must not call the engine. Takes its own
  // EpochGuards, as there may be much to read. Ends with the first error.
  Status find_many(std::span<const std::string_view> keys, const Snapshot* snapshot,
                   const VisitValue& visit, uint64_t now_ms = 0) const;
  Result<PinnedValue> find_pinned(std::string_view key, const Snapshot* snapshot) const;
  std::unique_ptr<UserCursor> new_cursor(const CursorBoundsView& bounds, const Snapshot* snapshot,
                                         uint64_t now_ms = 0) const;
  Snapshot take_snapshot() const;
  // The same for who keeps the registration himself. After `lifetime_ns` (UINT64_MAX: never) it
  // holds nothing any more: who reads at its sequence must then ask the clock after each read, and
  // forget what was read too late. *hold gets the clocks' readings; its owner is filled in already.
  void hold_newest(uint64_t lifetime_ns, SnapshotRegistry::Hold* hold) const;
  void release(SnapshotRegistry::Hold* hold) const { snapshots_->release(hold); }
  // Whether a caller's snapshot, null for none, is not one of this engine's; and what he is told.
  bool is_foreign(const Snapshot* snapshot) const {
    return snapshot != nullptr && !has_taken(*snapshot);
  }
  Status refuse_snapshot() const;

  // --- Writing (engine_write.cc) ---
  // The number of the rules that commits have to be made under [ENG-4]: what has to be written
  // along with a key. 0 at first; odd if there are any.
  uint64_t write_rules() const { return write_rules_.load(std::memory_order_acquire); }
  // For CommitGate::committed(), and while nobody writes yet.
  void set_write_rules(uint64_t rules) { write_rules_.store(rules, std::memory_order_release); }
  Status set(std::string_view key, std::string_view value, const WriteOptions& options,
             uint64_t rules = 0);
  // `commit` has been filled and not sealed.
  Status write(Commit* commit, std::optional<Durability> durability);
  // The same, if `gate` lets the commit pass. The gate runs under commit_mutex_, with all other
  // writers waiting, so it has to be quick. Its error is returned as it is.
  Status write_through(CommitGate* gate, Commit* commit, std::optional<Durability> durability);
  void count_conflict() { conflicts_.fetch_add(1, std::memory_order_relaxed); }
  // For who has met others again and again: no other thread commits until the calling thread has,
  // through write_through(), or calls end_turn(), or this time is over. Does not keep them out if
  // another thread has the turn, or had it in vain a moment ago (db/write/write_turn.h). Returns
  // when all commits before are visible.
  void go_first(std::chrono::milliseconds time);
  // That ends now, if the calling thread is the one who goes first.
  void end_turn() noexcept { write_turn_.end(); }
  // Adds a set to the commit, after writing a huge value to a value file of its own. key and value
  // have been checked and must outlive the commit, which is that of a BegunCommit.
  Status add_set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
                 Commit* commit) {
    if (value.size() >= kHugeValueBytes) return add_huge_set(key, value, expires_at_ms, commit);
    commit->set(key, value, expires_at_ms, false);
    return {};
  }
  // Gives up what add_set() has written for a commit that was not written, if there is any; see
  // begun_commit.h.
  void abandon(Commit* commit) noexcept;
  Status sync();
  // The moment at which something written now expires; 0 for a ttl of zero.
  Result<uint64_t> expiry_of(std::chrono::milliseconds ttl) const;

  // --- Background (engine_background.cc) ---
  Status flush();
  Status compact();
  Status wait_for_background();
  // Lets a layer above work in the background, between the engine's own maintenance. Tasks that
  // have not begun when the engine is closed are dropped.
  void submit_maintenance(std::function<void()> task);
  void submit_maintenance_after(std::chrono::milliseconds delay, std::function<void()> task);
  // Executor::wait().
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
            const std::function<bool()>& ready) const;

  // --- Care (engine_care.cc) ---
  // Problems are findings; an error means that the check itself could not go on.
  Status verify(const std::function<bool(uint64_t done, uint64_t total)>& progress,
                VerifyFindings* findings) const;
  Statistics statistics() const;
  // Whether there may be more, or other files, in the folder than when it was opened read-only.
  // [RO-2] True if any commit returned before this call that the engine does not show.
  bool is_outdated() const;

  // --- Checkpoints (engine_checkpoint.cc) ---
  // A copy of the database at this moment, in a new folder that appears when it is complete. Tables
  // and value files are linked where the file system can. Writers go on meanwhile.
  //   kInvalidArgument  there is something called `destination`.
  //   kBusy             only if opened read-only: the writer took files away; open anew, try again.
  Status checkpoint(const std::string& destination) const;
  // The same into `folder`, which is empty, except that `place` sees to tables and value files, and
  // the folder's entries are not synced.
  Status write_checkpoint(const std::string& folder,
                          const std::function<Status(const CheckpointFile&)>& place,
                          CheckpointInfo* info) const;
  // For a copy that may not be the only one of its kind: a log archive, or a folder of backups,
  // must not take it for another.
  Status become_another_database() { return versions_.become_another(); }

  // About how many entries there are in [from, to) of stored keys (empty `to`: no end). Looks at a
  // page or two of each table; takes no notice of deletions. Errors of reading a table.
  Result<uint64_t> estimate_entries(std::string_view from, std::string_view to) const;

  const std::string& path() const { return path_; }
  bool read_only() const { return options_.read_only; }
  uint64_t now_ms() const { return clock_.now_ms(); }
  ShardedCounter& gets() const { return gets_; }
  LatencyHistogram& get_latency() const { return get_latency_; }
  LatencyHistogram& set_latency() const { return set_latency_; }
  Env& env() const { return env_; }
  MemoryBudget& memory_budget() const { return budget_; }

 private:
  friend class LatestState;
  Engine(std::string path, const Options& options, Env& env);

  // --- engine_open.cc ---
  Status open_folder();
  Status create_database();
  Status recover_log();
  Status check_ring(const LogEnd& end) const;
  Status check_value_files_of_log();
  Status replay_commit(const LogFrame& frame);
  Result<bool> try_to_flush_active(uint64_t log_position);
  Status keep_room_for_log();
  Status flush_while_recovering(uint64_t log_position);
  Status start_log(const LogEnd& end);
  Status note_start_of_log(uint64_t start);
  void note_end_of_log();
  Status flush_replayed(uint64_t log_position);
  Status check_new_archive() const;
  Status open_archive();
  LogArchive log_archive() const;  // as it is named in the options
  void archive_finished(const std::vector<SegmentInfo>& segments);
  void close();

  // --- engine_read.cc ---
  struct ReadPoint {
    const ReadView* view;  // valid under the caller's EpochGuard
    SequenceNumber visible;
  };
  bool has_taken(const Snapshot& snapshot) const;
  ReadPoint read_point(const Snapshot* snapshot) const;
  Status find_in(const ReadView& view, std::string_view key, SequenceNumber visible,
                 FoundEntry* found, uint64_t now_ms) const;
  // What find() gives for the newest version of a key, dead or alive.
  Status bring(const ReadView& view, std::string_view key, SequenceNumber visible,
               const EntryView& entry, FoundEntry* found, uint64_t now_ms) const;

  // --- engine_read_many.cc ---
  template <typename Visit>
  Status find_in_memory(const ReadPoint& point, std::span<const std::string_view> keys,
                        uint64_t now_ms, const Visit& visit, std::vector<std::size_t>* left) const;
  Status find_on_disk(const ReadPoint& point, std::span<const std::string_view> keys,
                      uint64_t now_ms, const VisitValue& visit) const;

  // --- engine_write.cc ---
  Status writable() const {
    const bool is_refused =
        is_inherited() || options_.read_only || failed_.load(std::memory_order_acquire);
    return is_refused ? refuse_write() : Status();
  }
  [[gnu::cold]] Status refuse_write() const;
  Status check_size(const Commit& commit) const;
  void pace(const Commit& commit);
  Status commit_through(CommitGate* gate, Commit* commit, Durability durability, uint64_t* log_end,
                        SequenceNumber* sequence);
  Status commit_locked(const Commit& commit, uint64_t* log_end, SequenceNumber* sequence,
                       DeadMarker* hidden);
  void show_at_once(Durability durability, SequenceNumber sequence);
  Status add_to_log_and_memtable(const Commit& commit, SequenceNumber next, uint64_t* log_end);
  void fail_for_memory() noexcept;
  Status finish_commit(Durability durability, uint64_t log_end, SequenceNumber sequence);
  Status sync_and_show(uint64_t log_end, SequenceNumber sequence);
  Status show(uint64_t log_end, SequenceNumber sequence);
  Status make_room(std::unique_lock<FairMutex>* lock, const Commit& commit);
  Status replace_full(std::unique_lock<FairMutex>* lock, const Commit& commit);
  Status replace_active(uint64_t log_position, std::size_t bytes, std::size_t count, bool keep_old);
  Status end_in_order(std::size_t bytes, std::size_t count);
  Status end_with_segment(std::size_t bytes, std::size_t count);
  Status end_early(uint64_t log_position, std::size_t bytes, std::size_t count);
  bool has_long_log() const;
  Status end_for_its_files();
  Status wait_for_flush(std::unique_lock<FairMutex>* commit_lock);
  struct SpaceSearch {
    int attempts = 0;
    int waits = 0;  // for the ballast
  };
  bool find_space(std::unique_lock<FairMutex>* lock, const Commit& commit, SpaceSearch* search);
  void make_visible(SequenceNumber sequence);
  void note_write_failure(const Status& status);
  void note_space_returned();

  // --- engine_background.cc ---
  // A copy of a view, to be changed and published. Whoever ends up as its last holder does not have
  // to free it.
  std::shared_ptr<ReadView> new_view(const ReadView& like);
  // Under view_mutex_. Throws std::bad_alloc before it has done anything, or not at all.
  void publish_view(std::shared_ptr<const ReadView> view);
  // Work that has to be done is submitted here: it ends in a background error if memory runs out.
  void submit(Lane lane, std::chrono::milliseconds delay, std::function<void()> task);
  void run_guarded(const std::function<void()>& task) noexcept;
  void note_out_of_memory() noexcept;
  void forget_out_of_memory();  // under background_mutex_
  void publish_version(std::shared_ptr<const Version> version);
  // Frees old views: unmaps memory and removes files, so not with a lock that writers need.
  void collect_retired();
  void free_flushed_memtables();
  void schedule_collection(std::chrono::milliseconds delay);
  void retry_later(std::atomic<bool>* scheduled, Lane lane, std::chrono::milliseconds delay,
                   std::function<void()> retry);
  void schedule_flush();
  void schedule_merge();
  bool ask_for_merge();
  void schedule_settling(bool beside_writers);
  void schedule_log_write(bool urgent);
  void schedule_log_files();
  void run_flushes();
  Status flush_oldest(const std::shared_ptr<Memtable>& memtable, uint64_t log_start);
  void run_merges();
  Status merge_until_done();
  void mark_what_came_late();
  bool more_merges_asked_for();
  Status run_with_ballast(const std::function<Status()>& job);
  Status run_one_merge(const MergePlan& plan, bool* met_damage);
  void leave_out_damage(const MergePlan& plan, const Status& status);
  void watch_damage();
  void look_at_damage_again();
  Status damage_left() const;
  // Of work that failed and that nobody waits for.
  void tell_of_given_up(std::string_view work, const Status& status);
  Status wait_for_merges(uint64_t most = UINT64_MAX);
  bool wait_for_ballast();
  struct JobResults;
  uint64_t failures_of(const JobResults& results) const;
  Status wait_for_jobs(std::unique_lock<std::mutex>* lock, const JobResults& results,
                       uint64_t failures, const std::function<bool()>& done);
  std::optional<MergePlan> next_merge();
  int64_t flushed_beyond_merged() const;  // bytes written since the opening
  std::optional<MergePlan> pick_next_merge();
  PickerState picker_state() const;  // but for what is asked of the background
  void update_debt();
  void note_result(JobResults* results, const char* what, const Status& status);

  // --- engine_values.cc ---
  Status add_huge_set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
                      Commit* commit);
  Result<ValuePointer> write_huge_value(std::string_view key, std::string_view value,
                                        Commit* commit);
  void note_value_file(const Operation& operation);
  void unstage(Commit* commit) noexcept;
  std::set<uint64_t> pending_value_files() const;
  void drop_unneeded_values();

  // --- engine_tidying.cc ---
  void schedule_idle_check();
  void check_idle();
  // Since the last idle check was scheduled.
  bool nobody_writes() const { return commits_.load() == commits_at_idle_check_.load(); }
  void drop_unused_segments();
  void shorten_log();
  void schedule_expiry_check();
  // For the ends of cursors: what they say may lead to merges.
  void note_scan(const UserCursor::Report& report);
  void note_runs_scanned(uint64_t count);
  void schedule_tidying();
  bool rotate_memtable(uint64_t least_entries);
  void mark_last_deletions();
  bool merges_runs_when_idle() const;
  bool outdates_tables() const;

  // --- engine_images.cc ---
  bool may_keep_image(std::size_t bytes) const;
  bool may_keep_merged(std::size_t bytes) const;
  std::size_t image_limit() const;
  uint64_t excess_image_bytes() const;
  bool do_images_pay() const;
  uint64_t system_cache_bytes() const;
  bool fits_system_cache() const;
  void load_images();
  template <typename Stored>
  void load_images_of(const std::vector<std::shared_ptr<Stored>>& files, bool uncaches);
  void load_images_into_freed_room();
  void load_outlines(const Version& version, bool uncaches);
  void release_excess_images();
  void use_huge_pages();
  // `change` returns the image that it took out of a file, or null.
  void change_image(const std::function<std::shared_ptr<const HugeBuffer>()>& change);

  // --- engine_memory.cc ---
  void update_cache_capacity();  // does without where memory runs out
  bool caches_owe_memtables() const;
  void share_among_caches(std::size_t bytes);
  void work_ahead_of_writers(bool replays = false);
  bool lacks_next_memtable() const;
  void make_next_memtable();
  void drop_next_memtable();
  void lend_memtable_memory(std::size_t spare_memtables);

  // --- engine_checkpoint.cc ---
  class LogHold;
  Status release_log(uint64_t position) const;
  uint64_t log_end() const;
  // For what is committed now. Who restores a moment tells it from the commits before and behind
  // it, so that a tick is too long then.
  uint64_t commit_time_us() const {
    return is_archived_ ? env_.wall_clock_us() : env_.last_tick_us();
  }
  Status place_files(const Version& version,
                     const std::function<Status(const CheckpointFile&)>& place) const;
  Status copy_log(uint64_t from, uint64_t to,
                  const std::function<Status(const LogFrame&)>& take) const;

  // --- engine_care.cc ---
  void schedule_scrub(std::chrono::milliseconds wait);
  void scrub();
  void check_pointers(const Version& version, VerifyFindings* findings) const;
  Status verify_log(VerifyFindings* findings) const;
  static void count_memtables(const ReadView& view, Statistics* statistics);
  LogStatistics measure_log() const;
  void log(LogLevel level, std::string_view message) const;
  void tell(const Event& event) const;

  const std::string path_;
  const Options options_;
  Env& env_;
  std::unique_ptr<FileLock> lock_;
  mutable MemoryBudget budget_;
  const MemoryPlan plan_;
  PageCache page_cache_;
  ValueCache value_cache_;
  MemtableMemory memtable_memory_;
  VersionSet versions_;
  mutable ExpiryClock clock_;
  const std::shared_ptr<SnapshotRegistry> snapshots_;  // snapshots share it
  WritePacer pacer_;
  BusyReaders busy_readers_;  // look() with background_mutex_
  const UserCursor::ScanListener scan_listener_;
  std::atomic<bool> stopping_{false};
  std::unique_ptr<JobContext> jobs_;

  // Readers load the raw pointer under an EpochGuard; the owner changes under view_mutex_.
  mutable std::mutex view_mutex_;
  std::shared_ptr<const ReadView> view_owner_;
  std::atomic<const ReadView*> view_{nullptr};
  std::shared_ptr<Memtable> flushed_memtable_;  // leaves with the next version; under view_mutex_
  std::shared_ptr<Memtable> next_memtable_;     // for the next writer who needs one; the same
  OldViews old_views_;  // what others drop goes there, so that it outlives them
  mutable RetireList retired_;
  mutable SourcePool source_pool_{view_};
  mutable ThreadPool readers_{env_.reads_at_once()};  // for find_many()
  std::atomic<bool> collection_scheduled_{false};
  std::atomic<bool> working_ahead_{false};
  std::atomic<bool> images_pay_{true};           // as load_images() found last
  std::atomic<bool> awaits_images_{true};        // until it has ended for the first time
  std::size_t memory_at_loading_ = 0;            // when it ended last; of Lane::kMaintenance
  std::atomic<std::size_t> immutable_count_{0};  // of the view
  std::atomic<uint64_t> table_bytes_{0};         // the same
  // As update_cache_capacity() found last.
  std::atomic<std::size_t> memtable_bytes_beside_caches_{0};

  // What each commit looks at, apart from what others change meanwhile.
  alignas(64) mutable FairMutex commit_mutex_;
  std::shared_ptr<Memtable> active_;  // the view's; under commit_mutex_
  UnmarkedCommits unmarked_;          // of active_
  BucketHint active_buckets_;         // of active_; for anybody
  std::unique_ptr<LogWriter> log_;
  SequenceNumber last_sequence_ = 0;  // assigned; under commit_mutex_
  uint64_t huge_value_bytes_ = 0;     // that active_ points to; the same
  mutable EmptyStretches empty_stretches_{
      &commit_mutex_, &last_sequence_, [this]() -> EmptyStretches::Moment {
        return {visible_.load(std::memory_order_acquire), clock_.now_ms()};
      }};
  std::atomic<SequenceNumber> visible_{0};
  std::atomic<uint64_t> write_rules_{0};      // changes under commit_mutex_
  std::atomic<uint64_t> memtables_begun_{0};  // the same
  std::atomic<bool> failed_{false};           // the log, or the creation: read-only from now on
  std::atomic<bool> out_of_space_{false};
  bool is_archived_ = false;  // there is an archive_
  WriteTurn write_turn_{env_};

  std::unique_ptr<Executor> executor_;
  mutable std::mutex background_mutex_;  // guards what follows
  mutable std::condition_variable background_changed_;
  bool flush_scheduled_ = false;
  bool merge_scheduled_ = false;
  uint64_t merge_requests_ = 0;
  uint64_t merge_requests_seen_ = 0;  // before the last look at what is due
  bool idle_check_scheduled_ = false;
  bool idle_check_awaits_flushes_ = false;  // and counts as scheduled
  bool expiry_check_scheduled_ = false;
  bool tidying_scheduled_ = false;
  RangeCosts range_costs_;  // without the mutex
  // Since runs_are_scanned_ was last set; without the mutex.
  std::atomic<uint64_t> runs_scanned_{0};
  bool runs_are_scanned_ = false;          // so often that they should be distributed
  uint64_t commits_at_scan_check_ = 0;     // when that was last looked at
  int scan_checks_beside_writers_ = 0;     // in a row
  bool settle_eagerly_ = false;            // somebody waits for the background
  bool settle_while_idle_ = false;         // nothing else is to be done
  Tidying tidying_;                        // without the mutex, as the next
  std::atomic<bool> tidy_flushed_{false};  // begin with that once the memtables are flushed
  bool merges_lack_room_ = false;          // since all that was due was merged
  bool order_values_ = false;    // nothing else is to be done, and there was room for it so far
  int64_t saved_when_idle_ = 0;  // flushed_beyond_merged() when that last ended
  // Full merges that were asked for so far, how many of these have begun, and how many have ended:
  // one merge may do for several.
  uint64_t full_merges_wanted_ = 0;
  uint64_t full_merges_begun_ = 0;
  uint64_t full_merges_ended_ = 0;
  struct JobResults {
    Status error;  // of the last one that failed; cleared by the next that succeeds
    uint64_t failures = 0;
  };
  JobResults flush_results_;
  JobResults merge_results_;
  Status memory_error_;                  // what kept jobs of any kind from being done
  SequenceNumber flushed_sequence_ = 0;  // everything up to it is in tables
  Status failure_;                       // why the engine is read-only
  // Made ahead, for when there is no memory to make them.
  Status spare_memory_error_;
  Status spare_failure_;
  // Value files that commits point to which are not in tables yet: by memtable, and of commits that
  // are being made.
  std::map<const Memtable*, std::set<uint64_t>> unflushed_value_files_;
  std::set<uint64_t> staged_value_files_;
  uint64_t flush_bytes_per_second_ = 0;

  std::atomic<uint64_t> flush_started_ns_{0};  // the last one; before the first, when it was opened
  std::atomic<uint64_t> flushing_bytes_{0};    // of the memtable that is being flushed; 0: none is
  std::atomic<bool> merge_running_{false};
  std::atomic<bool> flush_retry_scheduled_{false};
  std::atomic<bool> merge_retry_scheduled_{false};
  std::atomic<bool> damage_retry_scheduled_{false};
  std::atomic<int> damage_looks_{0};  // in vain, since all was sound
  std::atomic<bool> log_write_scheduled_{false};
  std::atomic<bool> making_log_files_{false};  // scheduled

  std::optional<LogArchive> archive_;
  Scrubber scrubber_;
  int scrubs_put_off_ = 0;  // in a row; by the scrubbing task alone

  const unsigned forks_ = watch_forks();
  uint64_t replayed_end_ = 0;         // of the log, if opened read-only
  uint64_t replayed_generation_ = 0;  // the newest in it
  uint64_t log_limit_ = UINT64_MAX;   // up to which it is read then [RO-1]
  uint64_t room_for_log_ = 0;         // number of a file that holds it, while the log is replayed
  mutable std::mutex log_hold_mutex_;
  mutable int log_holds_ = 0;            // checkpoints that read the log
  mutable uint64_t releasable_log_ = 0;  // position before which nothing else needs it

  // A merge holds it while it runs; a flush takes it if it is free, to settle between partitions.
  std::mutex tree_mutex_;
  MergeParts merge_parts_;  // guarded by tree_mutex_

  mutable ShardedCounter gets_;
  mutable ShardedCounter ranges_;
  mutable LatencyHistogram get_latency_;
  mutable LatencyHistogram set_latency_;
  std::atomic<uint64_t> commits_{0};
  std::atomic<uint64_t> conflicts_{0};
  std::atomic<uint64_t> user_bytes_{0};
  std::atomic<uint64_t> flush_bytes_{0};
  std::atomic<uint64_t> merge_bytes_read_{0};
  std::atomic<uint64_t> merge_bytes_written_{0};
  std::atomic<uint64_t> flushes_{0};
  std::atomic<bool> flushes_settle_{true};  // whether the last one did
  std::atomic<bool> flushes_share_{true};   // whether it left values in segments of the log
  std::atomic<uint64_t> merges_{0};
  std::atomic<uint64_t> commits_at_idle_check_{0};
};

}  // namespace ashlar
