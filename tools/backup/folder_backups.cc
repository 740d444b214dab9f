// Scheduled and continuous backups of a database's folder.
#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "base/try.h"
#include "care/backup_status.h"
#include "care/commit_shipper.h"
#include "care/live_backup.h"
#include "db/log/follow_request.h"
#include "tools/backup/backup_listing.h"
#include "tools/backup/backup_loop.h"
#include "tools/io/interrupt.h"
#include "tools/io/progress_bar.h"
#include "tools/io/units.h"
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

// The main thread takes and prunes the base backups, while another ships commits.
class FolderBackups {
 public:
  FolderBackups(Env& env, const std::string& database, const BackupPlan& plan, BackupLoop* loop)
      : env_(env),
        database_(database),
        plan_(plan),
        loop_(*loop),
        shipper_(env, database, plan.folder) {}

  Status run() {
    HistoryWatch watch(env_, database_);
    ASHLAR_TRY(watch.current().status());
    ASHLAR_TRY_ASSIGN(const auto first_delay, resume(watch.database_id()));
    std::jthread shipping;
    if (plan_.follows) shipping = start_periodic([this] { return ship(); });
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
    const Locked lock(mutex_);
    return plan_.follows && !has_base_;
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
                             date_of(shipper_.newest().until_us), shipped.status().message()));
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

  // It also prunes after a failure, which may be that of a full disk.
  Status back_up() {
    Status made = is_unchanged() ? Status() : add_base();
    for (int attempt = 1; attempt < kBaseAttempts && made.is(StatusCode::kBusy); ++attempt) {
      made = add_base();
    }
    if (interrupted()) return made;
    const Result<std::size_t> pruned =
        prune_backups(env_, plan_.folder, newest_.database_id, plan_.retention);
    if (pruned.value_or(1) > 0) loop_.note_any_change();
    if (!plan_.repeats()) return made.ok() ? pruned.status() : made;
    loop_.report("pruning", pruned.status());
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
      const bool starts = plan_.follows && !shipper_.has_chain();
      return starts ? shipper_.start_chain(database_id, state) : Status();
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
  BaseBackup newest_;  // only for the main thread
  Mutex mutex_;
  CommitShipper shipper_ ASHLAR_GUARDED_BY(mutex_);
  bool has_base_ ASHLAR_GUARDED_BY(mutex_) = false;  // that leads to the shipper's chain
};

Status request_retention(Env& env, const std::string& database, bool is_read_only) {
  const std::string path = join_path(database, kFollowRequestFileName);
  if (env.is_name_taken(path)) return {};
  return is_read_only ? Status::read_only("--read-only is given") : replace_file(env, path, "");
}

}  // namespace

Status back_up_folder(Env& env, const std::string& database, bool is_read_only,
                      const BackupPlan& plan, const Output& out) {
  if (env.is_name_taken(join_path(plan.folder, kCurrentFileName))) {
    return Status::invalid_argument(plan.folder + " is a database's own folder");
  }
  ASHLAR_TRY(env.create_folder(plan.folder));
  ASHLAR_TRY(env.sync_folder(std::string(parent_folder(plan.folder))));
  ASHLAR_TRY_ASSIGN(const auto lock, env.lock(join_path(plan.folder, kScheduleFileName)));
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
