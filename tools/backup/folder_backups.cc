// Scheduled and continuous backups of a database's folder.
#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "base/try.h"
#include "base/utc_time.h"
#include "care/backup_status.h"
#include "care/commit_shipper.h"
#include "care/live_backup.h"
#include "care/replica_progress.h"
#include "db/log/follow_request.h"
#include "env/privacy.h"
#include "tools/backup/backup_listing.h"
#include "tools/backup/backup_loop.h"
#include "tools/backup/folder_upkeep.h"
#include "tools/format/units.h"
#include "tools/input/interrupt.h"
#include "tools/output/progress_bar.h"
#include "version/file_names.h"

namespace ashlar::tools {
namespace {

constexpr std::chrono::seconds kShippingInterval{1};
// While it catches up, the main thread must get the mutex too.
constexpr std::chrono::milliseconds kCatchUpPause{1};
// Beside a busy writer, files may go away before they are copied.
constexpr int kBaseAttempts = 5;
// At the end: a follower that is far behind does not delay its own stop for long.
constexpr int kLastPasses = 10;
// For the first check of the folder. After that the WAL is read beside it, before it is gone.
constexpr std::chrono::seconds kLongestShippingDelay{2};
constexpr uint64_t kReportedReplicaLagUs = 5'000'000;

Status behind_primary(const std::string& database) {
  return Status::busy(database +
                      " is a replica's folder, and is behind its primary, so the backup lacks the "
                      "later writes; restore the link, or back up the primary");
}

Status check_replica(Env& env, const std::string& database) {
  const std::optional<ReplicaProgress> replica = ReplicaProgress::read(env, database);
  if (!replica || replica->time_us + kReportedReplicaLagUs > env.wall_clock_us()) return {};
  return behind_primary(database);
}

// The main thread takes, checks and prunes the backups, while another ships commits.
class FolderBackups {
 public:
  FolderBackups(Env& env, const std::string& database, const BackupPlan& plan, BackupLoop* loop)
      : env_(env),
        database_(database),
        plan_(plan),
        loop_(*loop),
        upkeep_(env, plan.folder, loop),
        shipper_(env, database, plan.folder) {}

  Status run() {
    HistoryWatch watch(env_, database_);
    ASHLAR_TRY(watch.current().status());
    ASHLAR_TRY_ASSIGN(const auto first_delay, resume(watch.database_id()));
    std::jthread shipping;
    const auto start_shipping = [&] {
      if (plan_.follows && !shipping.joinable())
        shipping = start_periodic([this] { return ship(); });
    };
    check([&, latest = std::chrono::steady_clock::now() + kLongestShippingDelay] {
      if (std::chrono::steady_clock::now() > latest) start_shipping();
      return !interrupted();
    });
    start_shipping();
    const auto end = [&] {
      shipping = {};
      for (int pass = 0; plan_.follows && pass < kLastPasses; ++pass) {
        if (ship() > kCatchUpPause) break;
      }
    };
    return loop_.run({[this] { return back_up(); }, [this] { return needs_base(); }, end},
                     first_delay);
  }

 private:
  // Returns the time until the next base backup.
  Result<std::chrono::microseconds> resume(uint64_t database_id) {
    ASHLAR_TRY_ASSIGN(auto bases, read_base_backups(env_, plan_.folder));
    const auto is_foreign = [&](const BaseBackup& base) { return base.database_id != database_id; };
    if (std::erase_if(bases, is_foreign) > 0) {
      loop_.note(fmt::format("note: {} also has backups of another database. They are not pruned",
                             plan_.folder));
    }
    if (!bases.empty()) earlier_ = bases.back();
    if (bases.empty() && CommitLog(env_, plan_.folder, database_id).was_followed()) {
      loop_.note(fmt::format("warning: {} has lost its base backups; starting a new base backup",
                             plan_.folder));
    }
    if (bases.empty() || !plan_.repeats()) return std::chrono::microseconds(0);
    loop_.note_any_change();  // the last upload may not have ended
    const Locked lock(mutex_);
    if (plan_.follows) ASHLAR_TRY(shipper_.resume());
    has_base_ = shipper_.has_chain();
    newest_ = bases.back();
    if (has_base_) {
      loop_.note("following after commit " + human_count(shipper_.newest().to.sequence));
    }
    if (!plan_.follows) loop_.note_progress(newest_.taken_us);
    const uint64_t now_us = env_.wall_clock_us();
    return plan_.every - std::chrono::microseconds(now_us - std::min(now_us, newest_.taken_us));
  }

  Result<bool> needs_base() {
    if (!env_.is_name_taken(join_path(plan_.folder, kScheduleFileName))) {
      return Status::io_error(plan_.folder + " was removed or emptied while it was in use");
    }
    check([] { return !interrupted(); });
    loop_.report("replication", check_replica(env_, database_));
    UniqueLock lock(mutex_);
    if (!has_base_) return plan_.follows || is_damaged_;
    const uint64_t newest_file = shipper_.newest().number;
    lock.unlock();
    upkeep_.merge(newest_.database_id, newest_file);
    return false;
  }

  // A new chain follows, because the new base backup might otherwise start in the damaged file.
  void check(const std::function<bool()>& goes_on) {
    if (is_damaged_ || newest_.number == 0 || !upkeep_.finds_damage(newest_, goes_on)) return;
    is_damaged_ = true;
    const Locked lock(mutex_);
    shipper_.end_chain();
    has_base_ = false;
  }

  // Returns the pause before the next pass.
  std::chrono::nanoseconds ship() {
    const Locked lock(mutex_);
    if (!shipper_.has_chain()) return kShippingInterval;
    const auto begun = std::chrono::steady_clock::now();
    const Result<CommitShipper::Shipped> shipped = shipper_.ship();
    if (!shipper_.has_chain()) {
      has_base_ = false;
      loop_.note(fmt::format("warning: cannot follow after {}: {}; starting a new base backup",
                             utc_text(shipper_.newest().until_us), shipped.status().message()));
      return kShippingInterval;
    }
    loop_.report("following", shipped.status());
    if (!shipped.ok()) return kShippingInterval;
    if (!shipped->path.empty()) loop_.note_file(shipped->path);
    if (has_base_) loop_.note_progress(shipper_.newest().until_us);
    if (shipped->has_more) return kCatchUpPause;
    return std::max<std::chrono::nanoseconds>(
        begun + kShippingInterval - std::chrono::steady_clock::now(), 2 * kCatchUpPause);
  }

  Status back_up() {
    upkeep_.read_again();
    // An idle database gets no new backup, so its last one must be sound.
    if (is_unchanged()) check([] { return !interrupted(); });
    const bool is_needed = !is_unchanged();
    const bool replaces_damage = is_damaged_;
    Status made = is_needed ? add_base_beside_writer() : Status();
    // A disk that damages every backup must not push the sound ones out.
    if (interrupted() || (replaces_damage && made.ok())) return made;
    Result<std::size_t> pruned = prune(is_needed && made.ok());
    if (made.is(StatusCode::kNoSpace) && pruned.value_or(0) > 0) {
      loop_.note(
          fmt::format("warning: {} is full; old backups were pruned to make room", plan_.folder));
      made = add_base_beside_writer();
      pruned = prune(made.ok());
    }
    if (!plan_.repeats()) return made.ok() ? pruned.status() : made;
    loop_.report("pruning", pruned.status());
    return made;
  }

  // Without a new backup, the one that stays is read in full before any other goes.
  Result<std::size_t> prune(bool has_new_base) {
    HistoryWatch watch(env_, database_);
    const uint64_t id =
        has_new_base || !watch.current().ok() ? newest_.database_id : watch.database_id();
    Result<std::size_t> pruned = prune_backups(env_, plan_.folder, id, plan_.retention,
                                               has_new_base ? kQuickCheckBytes : UINT64_MAX);
    if (pruned.value_or(1) > 0) loop_.note_any_change();
    return pruned;
  }

  void warn_if_set_back(const BaseBackup& earlier) {
    if (earlier.database_id != newest_.database_id ||
        earlier.position.sequence <= newest_.position.sequence) {
      return;
    }
    loop_.note(fmt::format("warning: the database was set back: backup {:06} has {} commits more",
                           earlier.number,
                           human_count(earlier.position.sequence - newest_.position.sequence)));
  }

  Status add_base_beside_writer() {
    Status made = add_base();
    for (int attempt = 1; attempt < kBaseAttempts && made.is(StatusCode::kBusy); ++attempt) {
      made = add_base();
    }
    return made;
  }

  bool is_unchanged() {
    const Locked lock(mutex_);
    return has_base_ && shipper_.newest().to.sequence == newest_.position.sequence;
  }

  Status add_base() {
    Position position;
    // Shipping begins at once, because the WAL may be gone by the end of a long copy.
    const auto on_state = [&](uint64_t database_id, const Position& state) {
      position = state;
      const Locked lock(mutex_);
      if (!plan_.follows || shipper_.has_chain()) return Status();
      Status started = shipper_.start_chain(database_id, state);
      loop_.note_any_change();  // an upload must see whether the numbers are used again
      return started;
    };
    Result<BackupInfo> made = BackupInfo();
    {
      ProgressBar bar(stderr, "backup", "KiB");
      made = back_up_live_folder(env_, database_, plan_.folder, on_state,
                                 [&](uint64_t done, uint64_t total) {
                                   bar.update(done, total, done >> 10);
                                   return !interrupted();
                                 });
    }
    ASHLAR_TRY(made.status());
    newest_ = {made->number, made->taken_us, made->database_id, position};
    is_damaged_ = false;
    warn_if_set_back(std::exchange(earlier_, newest_));
    {
      const Locked lock(mutex_);
      has_base_ = shipper_.has_chain();
      loop_.note_any_change();
      loop_.note_progress(has_base_ ? shipper_.newest().until_us : made->taken_us);
    }
    loop_.print(line_of_new(*made), json_of(*made, true));
    return {};
  }

  Env& env_;
  const std::string database_;
  const BackupPlan& plan_;
  BackupLoop& loop_;
  // Only for the main thread.
  BaseBackup newest_;
  BaseBackup earlier_;       // to compare the next one with, also if there is no schedule
  bool is_damaged_ = false;  // newest_, or its commit files
  FolderUpkeep upkeep_;

  Mutex mutex_;
  CommitShipper shipper_ ASHLAR_GUARDED_BY(mutex_);
  bool has_base_ ASHLAR_GUARDED_BY(mutex_) = false;  // that leads to the shipper's chain
};

// A disk without inodes has no room even for the lock file.
Result<std::unique_ptr<FileLock>> lock_schedule(Env& env, const std::string& database,
                                                const BackupPlan& plan) {
  const std::string path = join_path(plan.folder, kScheduleFileName);
  auto lock = env.lock(path);
  HistoryWatch watch(env, database);
  if (!lock.status().is(StatusCode::kNoSpace) || !watch.current().ok()) return lock;
  ASHLAR_TRY(prune_backups(env, plan.folder, watch.database_id(), plan.retention).status());
  return env.lock(path);
}

Status request_retention(Env& env, const std::string& database, bool is_read_only) {
  const std::string path = join_path(database, kFollowRequestFileName);
  if (env.is_name_taken(path)) return {};
  return is_read_only ? Status::read_only("--read-only is given") : replace_file(env, path, "");
}

}  // namespace

Status await_primary(Env& env, const std::string& database) {
  constexpr std::chrono::milliseconds kPoll{50};
  const auto heard_us = [&] {
    return ReplicaProgress::read(env, database).transform([](auto known) { return known.time_us; });
  };
  const std::optional<uint64_t> first_us = heard_us();
  // The two hosts' clocks may differ.
  const uint64_t end_ns = env.monotonic_ns() + 1000 * kReportedReplicaLagUs;
  for (; first_us && heard_us() == first_us; std::this_thread::sleep_for(kPoll)) {
    if (interrupted()) return interrupted_error();
    ASHLAR_TRY(check_replica(env, database));
    if (env.monotonic_ns() > end_ns) return behind_primary(database);
  }
  return check_replica(env, database);
}

Status back_up_folder(Env& env, const std::string& database, bool is_read_only,
                      const BackupPlan& plan, const Output& out) {
  if (env.is_name_taken(join_path(plan.folder, kCurrentFileName))) {
    return Status::invalid_argument(plan.folder + " is a database's own folder");
  }
  ASHLAR_TRY(Privacy::of(env, database).create_folder(env, plan.folder));
  ASHLAR_TRY(env.sync_folder(std::string(parent_folder(plan.folder))));
  ASHLAR_TRY_ASSIGN(const auto lock, lock_schedule(env, database, plan));
  const Status requested = plan.follows ? request_retention(env, database, is_read_only) : Status();
  if (!requested.ok()) {
    out.note(
        fmt::format("warning: the database was not asked to retain its WAL, so a flush may "
                    "cause a gap ({})",
                    requested.message()));
  }
  // A single backup must not replace the status of a schedule.
  const bool has_status = !is_read_only && plan.repeats();
  BackupLoop loop(env, plan, out, has_status ? join_path(database, kBackupStatusFileName) : "");
  return FolderBackups(env, database, plan, &loop).run();
}

}  // namespace ashlar::tools
