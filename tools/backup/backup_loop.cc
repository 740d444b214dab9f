#include "tools/backup/backup_loop.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/try.h"
#include "care/backup_status.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

constexpr std::chrono::milliseconds kSchedulePoll{100};
constexpr std::chrono::seconds kFirstBackupPause{1};
constexpr std::chrono::seconds kLongestBackupPause{60};
constexpr std::chrono::seconds kStatusInterval{5};
constexpr uint64_t kUsPerSecond = 1'000'000;

// Whether a first attempt that fails like this shows a mistake in the command line.
bool is_mistake(const Status& status) {
  return status.is(StatusCode::kInvalidArgument) || status.is(StatusCode::kUnsupported);
}

}  // namespace

std::jthread start_periodic(std::function<std::chrono::nanoseconds()> step) {
  return std::jthread([step = std::move(step)](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    while (!stop.stop_requested()) never.wait_for(lock, stop, step(), [] { return false; });
  });
}

BackupLoop::BackupLoop(Env& env, const BackupPlan& plan, const Output& out,
                       const std::string& status_file)
    : env_(env), plan_(plan), out_(out) {
  static_cast<void>(interrupted());  // installs the signal handlers before there are threads
  for (const std::string& path : {status_file, plan.metrics_file}) {
    if (!path.empty()) status_files_.push_back(env.absolute_path(path));
  }
  // A restart must not reset the age.
  const BackupStatus earlier =
      status_files_.empty() ? BackupStatus() : BackupStatus::read(env, status_files_.front());
  backed_up_us_ = earlier.backed_up_s * kUsPerSecond;
  if (plan.after.empty()) return;
  uploads_.emplace(plan.after, plan.folder, earlier.uploaded_s * kUsPerSecond,
                   [this](const Status& status) { report("uploading", status); });
}

Status BackupLoop::run(const Steps& steps, std::chrono::microseconds first_delay) {
  Status status;
  {
    const std::jthread writer = start_periodic([this] {
      write_status();
      return kStatusInterval;
    });
    status = plan_.repeats() ? repeat(steps, first_delay) : steps.back_up();
    steps.on_end();
    if (status.ok() && uploads_) {
      status = uploads_->finish();
      // The error itself is shown only as "interrupted".
      if (status.is(StatusCode::kAborted)) note(fmt::format("warning: {}", status.message()));
    }
  }
  write_status();
  return status;
}

Status BackupLoop::repeat(const Steps& steps, std::chrono::microseconds first_delay) {
  using Clock = std::chrono::steady_clock;
  Clock::time_point due = Clock::now() + first_delay;
  std::chrono::seconds pause{0};  // not 0 after a failure
  for (bool is_first = true; !interrupted(); std::this_thread::sleep_for(kSchedulePoll)) {
    ASHLAR_TRY_ASSIGN(const bool is_urgent, steps.is_urgent());
    const Clock::time_point begun = Clock::now();
    if (begun < due && (!is_urgent || pause.count() > 0)) continue;
    Status made = steps.back_up();
    if (interrupted()) break;
    if (std::exchange(is_first, false) && is_mistake(made)) return made;
    report("backing up", made);
    pause = made.ok() ? std::chrono::seconds(0)
                      : std::clamp(2 * pause, kFirstBackupPause,
                                   std::min(plan_.every, kLongestBackupPause));
    due = made.ok() ? begun + plan_.every : Clock::now() + pause;
  }
  return {};
}

void BackupLoop::note_progress(uint64_t backed_up_us) {
  if (backed_up_us == 0) return;  // a replica that does not know its age
  backed_up_us_ = backed_up_us;
  if (uploads_) uploads_->note_progress(backed_up_us);
}

void BackupLoop::note_file(std::string_view path) {
  if (uploads_) uploads_->note_file(path);
}

void BackupLoop::note_any_change() {
  if (uploads_) uploads_->note_any_change();
}

void BackupLoop::note_merge(uint64_t until_us) {
  if (uploads_) uploads_->note_merge(until_us);
}

void BackupLoop::report(const std::string& activity, const Status& status) {
  const std::string failure = status.ok() ? "" : status.to_string();
  {
    const Locked lock(mutex_);
    if (std::exchange(failures_[activity], failure) == failure) return;
  }
  note(status.ok() ? fmt::format("{} works again", activity)
                   : fmt::format("warning: {} failed, and will be retried: {}", activity, failure));
}

void BackupLoop::note(std::string_view text) {
  const Locked lock(mutex_);
  out_.note(text);
}

void BackupLoop::print(std::string_view text, std::string_view json) {
  const Locked lock(mutex_);
  out_.result(text, json);
  static_cast<void>(out_.flush().ok());  // backups go on without their output
}

void BackupLoop::write_status() {
  const BackupStatus status{
      .backed_up_s = backed_up_us_ / kUsPerSecond,
      .interval_s = plan_.follows ? 1 : static_cast<uint64_t>(plan_.every.count()),
      .has_uploads = uploads_ ? 1U : 0U,
      .uploaded_s = uploads_ ? uploads_->uploaded_us() / kUsPerSecond : 0};
  for (const std::string& path : status_files_) {
    if (BackupStatus::read(env_, path) == status) continue;
    report("writing " + path, replace_file(env_, path, status.encode()));
  }
}

}  // namespace ashlar::tools
