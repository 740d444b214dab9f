// Which part of the write-ahead log (WAL) is kept, and where the rest goes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/log/log_archive.h"
#include "db/log/log_backlog.h"
#include "db/memory/memory_pools.h"
#include "version/version_set.h"
#include "wal/log_reader.h"
#include "wal/log_writer.h"

namespace ashlar {

// A segment is released once its commits are in SSTables, it is beyond the backlog and no Hold
// exists. With Options::log_archive it goes to the archive first.
//
// Ownership: of the LogWriter and the archive.
// Threads:   any, except for the calls that open and close the database.
class LogRetention {
 public:
  // While it lives, no segment of the log is given up.
  class Hold {
   public:
    explicit Hold(LogRetention& retention);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

   private:
    LogRetention& retention_;
  };

  // How far the WAL was replayed at opening. A read-only database shows nothing after that.
  struct Replayed {
    uint64_t end = 0;
    uint64_t generation = 0;  // the newest in it
  };

  LogRetention(const EngineContext& context, const Counters& counters, MemoryPools& pools,
               VersionSet& versions);

  // Opening and closing.
  Status check_new_archive() const;
  Status open_archive();
  void set_replayed(const Replayed& replayed) { replayed_ = replayed; }
  // [ENG-10] Allocates a ring and a reserve, if it can, with which start() succeeds on a full disk.
  // Syncs nothing. Unless start() succeeds, remove_unused_files() has to follow.
  void allocate_files_ahead();
  void remove_unused_files();
  // Starts a new generation of the WAL after `end`; see LogOptions::small_bytes. After an error it
  // may be called again.
  Status start(const LogEnd& end, SequenceNumber next_sequence, std::size_t small_bytes,
               uint64_t ballast_bytes);
  // After the writer was closed: hands the remaining segments to the archive.
  void archive_rest();

  // Null before start(), and in a read-only database.
  LogWriter* writer() const { return log_.get(); }
  const Replayed& replayed() const { return replayed_; }
  bool is_archived() const { return archive_.has_value(); }
  // Whether segments are kept beyond their flush, for an archive, change feeds or replicas.
  bool is_kept() const { return !context_.options.log_archive.empty() || versions_.has_history(); }
  // [ARCHIVE-1] Adds a file to the archive, if there is one.
  Status archive(const std::string& path) { return archive_ ? archive_->add(path) : Status(); }

  LogBacklog& backlog() { return backlog_; }
  // See Options::log_retention.
  void set_backlog_limit(uint64_t bytes);
  // For a full disk: gives up the backlog, which then grows again. False if none is kept.
  bool drop_backlog();

  // Recovery no longer needs the WAL before `position`.
  Status release(uint64_t position);
  // Hands the commits in [from, to) to `take`, some of them perhaps more than once. The caller has
  // a Hold.
  Status read(uint64_t from, uint64_t to, const std::function<Status(const LogFrame&)>& take) const;
  LogStatistics statistics() const;

 private:
  Status remove_segment(uint64_t number);
  bool try_to_allocate(const std::string& path, uint64_t bytes);
  void hand_over_files(LogOptions* options);
  LogArchive log_archive() const;  // as it is named in the options
  void archive_finished(const std::vector<SegmentInfo>& segments);
  LogStatistics measure_log() const;
  Status release_unneeded(bool keeps_backlog) ASHLAR_REQUIRES(mutex_);

  const EngineContext& context_;
  const Counters& counters_;
  MemoryPools& pools_;
  VersionSet& versions_;

  std::unique_ptr<LogWriter> log_;
  std::optional<LogArchive> archive_;
  Replayed replayed_;
  LogBacklog backlog_;
  // Files that wait for start().
  bool has_new_ring_ = false;
  uint64_t reserve_number_ = 0;

  Mutex mutex_;
  int holds_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // The position before which nothing but a Hold needs the WAL.
  uint64_t releasable_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // The position before which the archive has the segments of the backlog.
  uint64_t archived_end_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar
