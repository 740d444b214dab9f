#include "server/admin/backups.h"

#include <ctime>
#include <exception>
#include <new>
#include <string>

#include "base/background_thread.h"
#include "base/try.h"
#include "commands/core/errors.h"

namespace ashlar::redis {
namespace {

Result<BackupInfo> take_backup(const ServerState& state) {
  try {
    return state.shard->database().backup(state.settings.backup_dir);
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory");
  }
}

}  // namespace

Backups::Backups(const ServerState* state)
    : state_(*state), progress_{.last_success_s = std::time(nullptr)} {}

Backups::~Backups() {
  if (thread_.joinable()) thread_.join();
}

Status Backups::save() {
  {
    const Locked lock(mutex_);
    ASHLAR_TRY(begin());
  }
  return run();
}

Status Backups::save_in_background() {
  const Locked lock(mutex_);
  ASHLAR_TRY(begin());
  // No backup was running, so the last thread has no more use for the mutex.
  if (thread_.joinable()) thread_.join();
  try {
    // run() logs and records its own failure.
    thread_ = start_background_thread(
        [this, lease = std::make_shared<Shard::Lease>(state_.shard->share())]() mutable {
          static_cast<void>(run().ok());
          lease.reset();
        });
  } catch (const std::exception& error) {
    progress_.is_running = false;
    return command_error(std::string("ERR cannot start the backup: ") + error.what());
  }
  return {};
}

Backups::Progress Backups::progress() const {
  const Locked lock(mutex_);
  return progress_;
}

Status Backups::begin() {
  if (state_.settings.backup_dir.empty()) return command_error("ERR no backup folder is set");
  if (progress_.is_running) return command_error("ERR Background save already in progress");
  progress_.is_running = true;
  progress_.started_ns = steady_ns();
  return {};
}

Status Backups::run() {
  const std::string& folder = state_.settings.backup_dir;
  const uint64_t writes = state_.counters.writes;
  const Result<BackupInfo> backup = take_backup(state_);
  if (backup.ok()) {
    state_.log(LogLevel::kInfo, "backup finished",
               {{"folder", folder},
                {"number", std::to_string(backup->number)},
                {"new_bytes", std::to_string(backup->new_bytes)}});
  } else {
    state_.log(LogLevel::kError, "backup failed",
               {{"folder", folder}, {"error", backup.status().to_string()}});
  }
  const Locked lock(mutex_);
  progress_.is_running = false;
  progress_.has_failed = !backup.ok();
  progress_.last_duration_s =
      static_cast<int64_t>((steady_ns() - progress_.started_ns) / 1'000'000'000);
  if (!backup.ok()) return command_error("ERR the backup failed: " + backup.status().to_string());
  ++progress_.completed;
  progress_.last_success_s = std::time(nullptr);
  progress_.writes = writes;
  return {};
}

}  // namespace ashlar::redis
