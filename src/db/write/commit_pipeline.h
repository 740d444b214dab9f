// The path of a commit: throttle, WAL, memtable, visibility.
//
// commit_pipeline.cc has that path. memtable_rotation.cc decides when the active memtable is
// replaced, and replays the WAL into it at opening. commit_sharing.cc shows both to other
// processes.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/fair_mutex.h"
#include "base/mutex.h"
#include "db/core/commit_signal.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_plan.h"
#include "db/memory/memtable_supply.h"
#include "db/write/commit.h"
#include "db/write/commit_gate.h"
#include "db/write/huge_values.h"
#include "db/write/lock_lease.h"
#include "db/write/space_request.h"
#include "db/write/write_throttle.h"
#include "db/write/write_turn.h"
#include "read/dead_marker.h"
#include "read/empty_stretches.h"
#include "read/point_reader.h"
#include "read/view_publisher.h"
#include "wal/log_reader.h"
#include "wal/log_writer.h"

namespace ashlar {

// Ownership: of the commit lock, the sequence numbers and the active memtable.
// Threads:   any, except for the calls that open the database. The commit lock is never held while
//            its holder waits for a flush or a compaction.
// Invariants:
// [ENG-1] Sequences are assigned, logged and added to the memtable in one order, under
//         mutex_.
// [ENG-2] Commits become visible in that order, and none that asked for the disk before it is on
//         it.
// [ENG-4] A commit made under other rules (write_rules) than those of the moment at which it would
//         take effect fails with kConflict; nothing is written.
// [ENG-5] On a full disk, commits that free space may fill one memtable more than others, and those
//         that delete ranges two.
// [ENG-6] If memory runs out when the log has a commit, but the memtable has not, no other is
//         taken until the database is opened anew.
// [ENG-8] What a commit is refused for is visible when its writer is told.
class CommitPipeline {
 public:
  struct Parts {
    const EngineContext& context;
    Counters& counters;
    Health& health;
    const MemoryPools& pools;
    ViewPublisher& views;
    const PointReader& reader;
    MemtableSupply& memtables;
    HugeValues& huge_values;
    WriteThrottle& throttle;
  };
  // What it needs from the background work above it. Only the first is called with the commit lock.
  struct Hooks {
    std::function<void()> schedule_flush;
    // Runs flushes until `done()`, or returns the error of one that fails.
    std::function<Status(const std::function<bool()>& done)> wait_for_flush;
    // Frees disk space for the request. False if there is nothing left to try.
    std::function<bool(SpaceRequest*)> find_space;
    // Waits until range tombstones are within their memory limit; kTooLarge if they cannot be.
    std::function<Status()> admit_range_deletion;
    // Waits for a compaction. False if there is none, or it fails.
    std::function<bool()> wait_for_job;
  };

  CommitPipeline(const Parts& parts, Hooks hooks);

  // --- Committing ---
  // The number of the rules that commits have to be made under [ENG-4]: what has to be written
  // along with a key. 0 at first; odd if there are any.
  uint64_t write_rules() const { return write_rules_.load(std::memory_order_acquire); }
  // For CommitGate::committed(), and while nobody writes yet.
  void set_write_rules(uint64_t rules) { write_rules_.store(rules, std::memory_order_release); }
  // `commit` has been filled and not sealed.
  Status write(Commit* commit, std::optional<Durability> durability);
  // The same, if `gate` lets the commit pass. The gate runs under mutex_, with all other
  // writers waiting, so it has to be quick. Its error is returned as it is.
  Status write_through(CommitGate* gate, Commit* commit, std::optional<Durability> durability);
  // For who has met others again and again: no other thread commits until the calling thread has,
  // through write_through(), or calls end_turn(), or this time is over. Does not keep them out if
  // another thread has the turn, or had it in vain a moment ago (db/write/write_turn.h). Returns
  // when all commits before are visible; with a time of 0 it does only that.
  void go_first(std::chrono::milliseconds time);
  // That ends now, if the calling thread is the one who goes first.
  void end_turn() noexcept { write_turn_.end(); }
  WriteTurn& write_turn() { return write_turn_; }
  // True if a kProcess commit of this size, made now by the calling thread, might sleep or fail.
  // Never waits. The answer holds only while no other thread commits.
  bool may_stall_writer(std::size_t commit_bytes) const ASHLAR_UNCHECKED_LOCKING;
  // Makes every commit so far durable and visible.
  Status sync();
  // Like Health::writable(), and fails the database if the WAL has lost an open file.
  Status check_log_files();

  // The WAL position after the newest commit.
  uint64_t log_end() const;
  CommitSignal& signal() const { return signal_; }
  EmptyStretches& empty_stretches() const { return empty_stretches_; }

  // --- Replacing the active memtable ---
  // Makes it immutable unless it is empty, waiting for a flush if too many are. Returns the newest
  // sequence at the time of the call.
  Result<SequenceNumber> seal_memtable();
  // For merges that are to have what is in the memtable: so many entries at least, or a deleted
  // range, behind which there may be any number.
  bool rotate_memtable(uint64_t least_entries);
  // Whether no memtable has a commit.
  bool is_all_in_tables() const;
  // If that holds and the WAL no longer ends at `old_end`: starts a new memtable at the WAL's end,
  // and returns an edit that says so.
  Result<std::optional<VersionEdit>> restart_at_log_end(uint64_t old_end);
  void mark_last_deletions();
  // Whether the flush wrote fully compacted tables, and whether it left values in WAL segments.
  void note_flush(bool settled, bool shared_segments);

  // --- Other processes ---
  // See ViewPublisher::share().
  void share_sequence(HugeBuffer page);
  // Replaces the active memtable with a shared copy, unless it is shared. kOutOfMemory.
  Status share_memtable();
  // In place of begin(), for the memtables of another process, newest first.
  void begin_following(std::shared_ptr<const Version> version,
                       std::vector<std::shared_ptr<Memtable>> memtables);
  // Makes a sequence visible that is so in that process, and that those memtables have.
  void follow(SequenceNumber visible);

  // --- Opening ---
  // Publishes the first view, with an empty memtable.
  Status begin(const VersionSet& versions);
  // Appends a commit whose operations are verified. False, with nothing done, if it does not fit.
  bool try_replay(const LogFrame& frame);
  // The same into a new memtable. `keep_old`: the previous one has not been flushed.
  Status replay_in_new_memtable(const LogFrame& frame, bool keep_old);
  // Replaces the active memtable, which has been flushed.
  Status drop_flushed_memtable(uint64_t log_position);
  SequenceNumber last_sequence() const;
  void raise_last_sequence(SequenceNumber sequence);
  // Commits check this lock of the folder, which must outlive the pipeline.
  void watch_lock(FileLock* lock) { lock_lease_.watch(lock); }
  // From now on commits go to the retention's writer.
  void attach_log(const LogRetention& log);

 private:
  // Where a commit ends, or, if nothing was written, the newest commit that a gate has seen.
  struct Placement {
    uint64_t log_end = 0;
    SequenceNumber sequence = 0;
    bool is_written = false;
  };

  // --- commit_pipeline.cc ---
  uint64_t commit_time_us(uint64_t tick_us) const;
  Status seal(Commit* commit) const;
  Status check_lock() const;
  void pace(const Commit& commit);
  Status place(CommitGate* gate, Commit* commit, Durability durability, Placement* placement,
               DeadMarker* hidden);
  Status place_joined(Status refusal, CommitGate* gate, Commit* commit, Durability durability,
                      Placement* placement, DeadMarker* hidden);
  Status commit_locked(const Commit& commit, Placement* placement, DeadMarker* hidden)
      ASHLAR_REQUIRES(mutex_);
  Status add_to_log_and_memtable(const Commit& commit, SequenceNumber next, uint64_t* log_end)
      ASHLAR_REQUIRES(mutex_);
  void note_value_file(const Operation& operation) ASHLAR_REQUIRES(mutex_);
  bool has_long_log() const ASHLAR_REQUIRES(mutex_);
  Status make_room(const Commit& commit) ASHLAR_REQUIRES(mutex_);
  bool find_space(const Commit& commit, SpaceRequest* request) ASHLAR_REQUIRES(mutex_);
  bool mark_if_shrinking(Commit* commit) const ASHLAR_REQUIRES(mutex_);
  Placement newest() const;
  Status show(const Placement& placement);
  Status finish_commit(Durability durability, const Placement& placement);
  Status sync_and_show(uint64_t log_end, SequenceNumber sequence);

  // --- memtable_rotation.cc ---
  Status replace_full(const Commit& commit) ASHLAR_REQUIRES(mutex_);
  Status replace_active(uint64_t log_position, std::size_t bytes, std::size_t count, bool keep_old)
      ASHLAR_REQUIRES(mutex_);
  Status end_in_order(std::size_t bytes, std::size_t count) ASHLAR_REQUIRES(mutex_);
  Status end_with_segment(std::size_t bytes, std::size_t count) ASHLAR_REQUIRES(mutex_);
  Status end_early(uint64_t log_position, std::size_t bytes, std::size_t count)
      ASHLAR_REQUIRES(mutex_);
  Status end_for_its_files() ASHLAR_REQUIRES(mutex_);
  void wait_for_distribution() ASHLAR_REQUIRES(mutex_);
  Status wait_for_flush() ASHLAR_REQUIRES(mutex_);
  bool memtables_are_empty() const ASHLAR_REQUIRES(mutex_);
  void append_replayed(const LogFrame& frame) ASHLAR_REQUIRES(mutex_);

  const EngineContext& context_;
  Counters& counters_;
  Health& health_;
  ViewPublisher& views_;
  const PointReader& reader_;
  MemtableSupply& memtables_;
  HugeValues& huge_values_;
  WriteThrottle& throttle_;
  const MemoryPlan plan_;
  const std::size_t memory_budget_;
  const std::size_t commit_limit_;
  const Hooks hooks_;
  LogWriter* log_ = nullptr;  // null in a read-only database
  const VersionSet* versions_ = nullptr;
  bool is_archived_ = false;
  const bool is_shared_;
  mutable LockLease lock_lease_;

  // What each commit looks at, apart from what others change meanwhile.
  alignas(64) mutable FairMutex mutex_;
  std::shared_ptr<Memtable> active_ ASHLAR_GUARDED_BY(mutex_);  // the view's
  UnmarkedCommits unmarked_ ASHLAR_GUARDED_BY(mutex_);          // of active_
  BucketHint active_buckets_;                                   // of active_; for anybody
  SequenceNumber last_sequence_ ASHLAR_GUARDED_BY(mutex_) = 0;  // assigned
  uint64_t huge_value_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;     // that active_ points to
  std::size_t followed_end_ ASHLAR_GUARDED_BY(mutex_) = 8;      // of active_, in follow()
  mutable EmptyStretches empty_stretches_;
  std::atomic<uint64_t> write_rules_{0};      // changes under mutex_
  std::atomic<uint64_t> memtables_begun_{0};  // the same
  WriteTurn write_turn_;
  mutable CommitSignal signal_;

  // What the last flush did, which decides whether ending a memtable early pays.
  std::atomic<bool> flushes_settle_{true};
  std::atomic<bool> flushes_share_{true};
};

}  // namespace ashlar
