// Copies the commits of a database that another process writes to into a backup folder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "care/commit_log.h"
#include "version/history_watch.h"
#include "wal/log_follower.h"

namespace ashlar {

// It only reads the database's files, so the writer never waits for it.
//
// [SHIP-1] A commit file gets its name when it is complete and synced, and that name is synced
//          before the next file is begun.
// [SHIP-2] A chain has the commits of one history. It may end with commits that the writer had not
//          synced, and lost in a power cut. The next epoch shows that, and a new chain is started.
// [SHIP-3] In a replica's folder, a file's until_us ends where the replica's knowledge ends.
//
// Threads: one at a time. The caller has the lock of kScheduleFileName.
class CommitShipper {
 public:
  struct Shipped {
    std::string path{};  // of the new file; empty if there was no commit
    bool has_more = false;
  };

  CommitShipper(Env& env, const std::string& database, std::string folder);

  // Goes on after the folder's newest file, if a base backup leads there.
  Status resume();
  // Starts a chain at the state of a base backup that is being taken.
  Status start_chain(uint64_t database_id, const Position& state);
  void end_chain() { log_.reset(); }
  bool has_chain() const { return log_.has_value(); }
  // With a chain: its last file. until_us also advances while there are no commits.
  const CommitFile& newest() const { return newest_; }

  // With a chain: adds at most one file. It may be repeated after any error but this one:
  //   kNotFound  the chain has ended, for the reason in the message.
  Result<Shipped> ship();

 private:
  Result<Shipped> ship_from(const CommitLog& log);
  Result<History> checked_history(HistoryWatch& watch) const;
  Result<bool> copy_commits(const CommitLog& log, const History& history, CommitFile* file,
                            std::optional<CommitFileWriter>* writer);
  Status copy_commit(const LogFrame& frame, CommitFileWriter* writer, uint64_t* timestamp_us) const;
  Result<CommitFileWriter> begin_file(const CommitLog& log, const CommitFile& file) const;
  Status publish(const CommitLog& log, CommitFileWriter* writer, const CommitFile& file);

  Env& env_;
  const std::string database_;
  const std::string folder_;
  uint64_t database_id_ = 0;
  std::optional<CommitLog> log_;
  CommitFile newest_;
  bool is_newest_synced_ = true;
  std::optional<LogFollower> reader_;  // after newest_.to
  History reader_history_;
};

}  // namespace ashlar
