#include "server/admin/backups.h"

#include <chrono>
#include <ctime>
#include <exception>
#include <new>
#include <string>
#include <thread>

#include "base/background_thread.h"
#include "base/try.h"
#include "commands/core/errors.h"
#include "db/engine.h"
#include "env/privacy.h"

namespace ashlar::redis {
namespace {

Result<BackupInfo> take_backup(const ServerState& state, const Shard& shard,
                               const std::string& folder, const BackupHooks& hooks) {
  try {
    if (const std::string& root = state.settings.backup_dir; folder != root) {
      Env& env = shard.engine().env();
      const Privacy privacy = Privacy::of(env, state.settings.dir);
      privacy.apply(shard.engine().path());  // which its backup follows
      ASHLAR_TRY(privacy.create_folder(env, root));
      ASHLAR_TRY(env.sync_folder(std::string(parent_folder(root))));
    }
    return hooks.on_moment ? write_backup(shard.engine(), folder, hooks)
                           : shard.database().backup(folder);
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("no memory");
  }
}

std::vector<std::shared_ptr<Shard>> shards_to_back_up(const ServerState& state) {
  std::vector<std::shared_ptr<Shard>> shards = state.controls.shards();
  std::erase_if(shards, [](const auto& shard) { return shard->is_standby.load(); });
  return shards;
}

// A shard that fails does not keep the others from their backups.
Status back_up_all(const ServerState& state, const std::vector<std::shared_ptr<Shard>>& shards) {
  Status failure;
  for (const auto& shard : shards) {
    // The caller has a lease of the server's own shard.
    const Shard::Lease lease = shard == state.shard ? shard->share() : shard->try_lease();
    Status status = lease ? back_up_shard(state, *shard).status()
                          : command_error("ERR the backup failed: a shard was closed meanwhile");
    if (failure.ok()) failure = std::move(status);
  }
  return failure;
}

}  // namespace

std::string backup_folder_of(const ServerState& state, const Shard& shard) {
  if (state.router == nullptr) return state.settings.backup_dir;
  const std::string& path = shard.engine().path();
  return join_path(state.settings.backup_dir, path.substr(path.rfind('/') + 1));
}

Result<BackupInfo> back_up_shard(const ServerState& state, const Shard& shard,
                                 const BackupHooks& hooks) {
  if (state.settings.backup_dir.empty()) return command_error("ERR no backup folder is set");
  if (state.gauges.lacks_copy)
    return command_error("ERR this replica has no copy of its primary yet");
  const std::string folder = backup_folder_of(state, shard);
  const bool is_cut_off = state.router == nullptr && shard.is_following && !state.gauges.is_link_up;
  Result<BackupInfo> backup = take_backup(state, shard, folder, hooks);
  // In a shared backup folder, the shard's former leader may have the lock for a moment.
  for (int waits = 0; hooks.on_moment && is_locked_out(backup.status()) && waits < 30; ++waits) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    backup = take_backup(state, shard, folder, hooks);
  }
  if (!backup.ok()) {
    const std::string error = backup.status().to_string();
    state.log(LogLevel::kError, "backup failed", {{"folder", folder}, {"error", error}});
    // Without the subcode, because a corrupt file may be one of an earlier backup.
    if (shard.note_error) shard.note_error(Status(backup.status().code(), error));
    return command_error("ERR the backup failed: " + error);
  }
  state.log(LogLevel::kInfo, "backup finished",
            {{"folder", folder},
             {"number", std::to_string(backup->number)},
             {"new_bytes", std::to_string(backup->new_bytes)}});
  if (!is_cut_off) return backup;
  return command_error(
      "ERR the backup was kept, but may lack writes, because the link to the primary is down; "
      "restore the link, or back up the primary");
}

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
  return run(shards_to_back_up(state_));
}

Status Backups::save_in_background() {
  const Locked lock(mutex_);
  ASHLAR_TRY(begin());
  // No backup was running, so the last thread has no more use for the mutex.
  if (thread_.joinable()) thread_.join();
  try {
    // run() logs and records its own failure.
    thread_ = start_background_thread(
        [this, shards = shards_to_back_up(state_),
         lease = std::make_shared<Shard::Lease>(state_.shard->share())]() mutable {
          static_cast<void>(run(shards).ok());
          shards.clear();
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

Status Backups::run(const std::vector<std::shared_ptr<Shard>>& shards) {
  const uint64_t writes = state_.counters.writes;
  Status backup = back_up_all(state_, shards);
  const Locked lock(mutex_);
  progress_.is_running = false;
  record(backup.ok(), static_cast<int64_t>((steady_ns() - progress_.started_ns) / 1'000'000'000),
         writes);
  return backup;
}

void Backups::note(bool has_succeeded, int64_t duration_s) {
  const Locked lock(mutex_);
  record(has_succeeded, duration_s, state_.counters.writes);
}

void Backups::record(bool has_succeeded, int64_t duration_s, uint64_t writes) {
  progress_.has_failed = !has_succeeded;
  progress_.last_duration_s = duration_s;
  ++(has_succeeded ? progress_.completed : progress_.failed);
  if (!has_succeeded) return;
  progress_.last_success_s = std::time(nullptr);
  progress_.writes = writes;
}

}  // namespace ashlar::redis
