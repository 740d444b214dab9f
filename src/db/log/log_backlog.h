// The part of the WAL that is kept only for change feeds and replicas.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "env/env.h"
#include "wal/log_follower.h"

namespace ashlar {

// The subfolder with links to the value files that kept commits point to. A compaction may remove
// such a file from the database as soon as its value is overwritten.
inline constexpr char kRetainedFolderName[] = ".retained";

// Old segments stay where they are, and count against one limit together with those value files.
//
// Threads: any.
class LogBacklog {
 public:
  // While it lives, so many more bytes are kept.
  class Extension {
   public:
    Extension(LogBacklog& backlog, uint64_t bytes);
    ~Extension();
    Extension(const Extension&) = delete;
    Extension& operator=(const Extension&) = delete;

   private:
    LogBacklog& backlog_;
    const uint64_t bytes_;
  };

  LogBacklog(Env& env, const std::string& folder)
      : env_(env), folder_(join_path(folder, kRetainedFolderName)) {}

  // Finds the value files that an earlier opening has kept.
  Status load();
  // Takes effect with the next flush.
  void set_limit(uint64_t bytes);
  // The size of what the last prune() has kept. Takes no lock.
  uint64_t kept_bytes() const { return kept_bytes_; }

  // If it cannot be linked, a reader that comes too late is told that the WAL is gone.
  void keep_value_file(const std::string& path, uint64_t number, uint64_t bytes);
  // Links the kept value files with numbers below `end_number` into the folder of a checkpoint. A
  // failure has the same effect as above.
  void link_value_files(const std::string& checkpoint, uint64_t end_number) const;
  // Removes the value files beyond the limit, and returns the position from which on the WAL is
  // within it. `end` is the end of the WAL. `keeps_any` is false on a full disk.
  uint64_t prune(const std::vector<SegmentInfo>& segments, uint64_t end, bool keeps_any);

  // Places at which readers have stopped, so that the next ones need not search.
  void remember(const LogPlace& place);
  LogPlace nearest_place(SequenceNumber sequence) const;

 private:
  Env& env_;
  const std::string folder_;
  std::atomic<uint64_t> kept_bytes_{0};
  mutable Mutex mutex_;
  uint64_t limit_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::multiset<uint64_t> extensions_ ASHLAR_GUARDED_BY(mutex_);
  std::map<uint64_t, uint64_t> value_bytes_ ASHLAR_GUARDED_BY(mutex_);  // by file number
  std::vector<LogPlace> places_ ASHLAR_GUARDED_BY(mutex_);              // the newest last
};

}  // namespace ashlar
