// Runs the command of `backup --after` whenever the backup folder has changed.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>

#include "ashlar/status.h"
#include "base/mutex.h"

namespace ashlar::tools {

// One command runs at a time, on a thread of its own, so a slow or failing one holds up nothing. It
// is repeated until it succeeds. Its environment has ASHLAR_BACKUP_FOLDER and, if only a few commit
// files have been added since its last success, their relative paths in ASHLAR_BACKUP_FILES.
//
// Threads: any.
class UploadRunner {
 public:
  // `report` gets the outcome of each run.
  UploadRunner(std::string command, std::string folder, uint64_t uploaded_us,
               std::function<void(const Status&)> report);

  // The folder now has everything up to that time.
  void note_progress(uint64_t backed_up_us);
  // These come before the note_progress() that depends on them.
  void note_file(std::string_view path);
  void note_any_change();
  // The commit files up to that time have been merged, and their parts removed.
  void note_merge(uint64_t until_us);

  uint64_t uploaded_us() const;
  // Waits until the command has caught up or has failed again, and ends it. After an interrupt it
  // waits for a few seconds only.
  Status finish();

 private:
  struct Changes {
    bool is_empty() const { return files.empty() && !is_unlisted; }
    void add(const Changes& later);

    std::string files{};  // one a line
    bool is_unlisted = false;
  };

  void run(const std::stop_token& stop);
  Status run_command(const Changes& changes, const std::stop_token& stop) const;

  const std::string command_;
  const std::string folder_;
  const std::function<void(const Status&)> report_;
  mutable Mutex mutex_;
  std::condition_variable_any wake_;
  Changes pending_ ASHLAR_GUARDED_BY(mutex_);
  int merges_ ASHLAR_GUARDED_BY(mutex_) = 0;  // since the command last saw the whole folder
  bool is_running_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_running_unlisted_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_finishing_ ASHLAR_GUARDED_BY(mutex_) = false;
  Status final_failure_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t backed_up_us_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t uploaded_us_ ASHLAR_GUARDED_BY(mutex_);
  std::jthread thread_;
};

}  // namespace ashlar::tools
