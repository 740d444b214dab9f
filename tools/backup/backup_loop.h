// What the scheduled backups of a folder and of a cluster share: timing, retries, uploads, metrics.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "tools/backup/backup_plan.h"
#include "tools/backup/upload_runner.h"

namespace ashlar::tools {

// Threads: any, except for run().
class BackupLoop {
 public:
  struct Steps {
    std::function<Status()> back_up;
    // Whether a backup is needed before its time. An error ends the loop.
    std::function<Result<bool>()> is_urgent = [] { return false; };
    std::function<void()> on_end = [] {};
  };

  // The status is written to `status_file`, unless that is empty, and to the plan's file.
  BackupLoop(Env& env, const BackupPlan& plan, const Output& out, const std::string& status_file);

  // `first_delay`: until the first backup.
  Status run(const Steps& steps, std::chrono::microseconds first_delay = {});

  // See UploadRunner.
  void note_progress(uint64_t backed_up_us);
  void note_file(std::string_view path);
  void note_any_change();
  void note_merge(uint64_t until_us);

  // Prints an error unless it repeats the last one of that activity, and the end of the errors.
  void report(const std::string& activity, const Status& status);
  void note(std::string_view text);
  void print(std::string_view text, std::string_view json);

 private:
  Status repeat(const Steps& steps, std::chrono::microseconds first_delay);
  void write_status();

  Env& env_;
  const BackupPlan& plan_;
  const Output& out_;
  std::vector<std::string> status_files_;
  std::atomic<uint64_t> backed_up_us_{0};
  Mutex mutex_;  // also for out_
  std::map<std::string, std::string> failures_ ASHLAR_GUARDED_BY(mutex_);
  std::optional<UploadRunner> uploads_;
};

// Calls `step` until the result is destroyed. It returns the pause before its next call.
std::jthread start_periodic(std::function<std::chrono::nanoseconds()> step);

}  // namespace ashlar::tools
