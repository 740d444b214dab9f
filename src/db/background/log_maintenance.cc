#include "db/background/log_maintenance.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "base/best_effort.h"
#include "base/limits.h"
#include "base/try.h"
#include "env/posix/posix_env.h"
#include "read/entry_estimate.h"

namespace ashlar {
namespace {

constexpr uint64_t kMinimumSmallLogBytes = 16 << 10;
constexpr uint64_t kLongestSpaceCheckMs = 30'000;
// 2 GiB a second. Other writers may take the free space at this rate.
constexpr uint64_t kFastestFillBytesPerMs = (uint64_t{2} << 30) / 1000;

// With an external log the sync only detects a failed disk or a removed folder. It comes before the
// idle check, because the next commit after a sync is what schedules that check again.
std::chrono::milliseconds log_sync_delay(const EngineHosting& hosting) {
  constexpr int64_t kWithExternalLogMs = 900;
  return std::chrono::milliseconds(hosting.has_external_log ? kWithExternalLogMs
                                                            : kLogFlushMilliseconds);
}

}  // namespace

LogMaintenance::LogMaintenance(const Parts& parts, std::function<void()> writes_arrive)
    : context_(parts.context),
      health_(parts.health),
      tasks_(parts.tasks),
      plan_(parts.plan),
      versions_(parts.versions),
      views_(parts.views),
      memory_(parts.memory),
      memtables_(parts.memtables),
      log_(parts.log),
      throttle_(parts.throttle),
      commits_(parts.commits),
      writes_arrive_(std::move(writes_arrive)),
      descriptors_(&context_.env == real_env() && context_.hosting.threads == nullptr,
                   [this] { closing_.try_schedule(); }) {}

void LogMaintenance::attach() {
  log_.writer()->set_listener([this](LogWriter::Need need) { note_need(need); });
  if (!plans_ballast()) return;
  log_.writer()->set_ballast_policy([this](uint64_t room_bytes, uint64_t unwritten_bytes) {
    return ballast_plan(unwritten_bytes).file_bytes(room_bytes);
  });
}

void LogMaintenance::note_need(LogWriter::Need need) {
  switch (need) {
    case LogWriter::Need::kRoom:
      tasks_.submit(Lane::kLog, {}, [this] { write_out(LogWriter::Reach::kSegments); });
      break;
    case LogWriter::Need::kDurability:
      if (sync_.schedule(log_sync_delay(context_.hosting))) writes_arrive_();
      break;
    case LogWriter::Need::kFiles:
      // Otherwise the writer that reaches the end of the segment creates the next one.
      best_effort([&] { schedule_log_files(); });
      break;
  }
}

void LogMaintenance::write_out(LogWriter::Reach reach) {
  memtables_.work_ahead_of_writers();  // who go on while this thread waits for the disk
  if (const Status written = log_.writer()->write_out(reach); !written.ok()) {
    health_.note_write_failure(written);
  }
  if (log_.writer()->is_small()) plan_for_deletions();
  schedule_log_files();  // the reserve, or what there was no room for before
  // A process may write to hundreds of small databases before the first of them rests.
  close_files();
  throttle_.update_debt();
  memtables_.work_ahead_of_writers();
}

// Each waits for the disk a few times, and while that is busy with merges, writers would have
// filled the log's ring before the thread that empties it came back.
void LogMaintenance::schedule_log_files() {
  if (log_.writer()->wants_files()) files_.schedule();
}

void LogMaintenance::make_files() {
  if (const Status made = log_.writer()->make_files(); !made.ok()) health_.note_write_failure(made);
  close_files();
}

void LogMaintenance::close_files() {
  if (log_.writer()->is_small() && !descriptors_.keeps_files_open()) log_.writer()->close_files();
}

bool LogMaintenance::may_have_small_log() const {
  return !keeps_usual_sizes_ && !log_.is_kept() && !health_.is_out_of_space() &&
         !is_nearly_full(context_.env.free_bytes(context_.path));
}

std::size_t LogMaintenance::small_log_bytes() const {
  const uint64_t stored = stored_bytes_of(*views_.current());
  if (stored >= kSmallDatabaseBytes || !may_have_small_log()) return 0;
  return std::max(std::bit_floor(stored / 2), kMinimumSmallLogBytes);
}

// Each key may be deleted in a commit of its own. No other program can fill a database in memory.
void LogMaintenance::plan_for_deletions() {
  if (context_.hosting.memory_env != nullptr) return;
  constexpr uint64_t kSamples = 2048;
  const auto keys = estimate_live_keys_in(*views_.current(), {}, {}, 0, kSamples);
  log_.writer()->plan_for_deletions(keys.value_or(UINT32_MAX));
}

bool LogMaintenance::can_shrink() const {
  const std::size_t bytes = small_log_bytes();
  return bytes != 0 && (rested_bytes_ == 0 || bytes < rested_bytes_);
}

void LogMaintenance::watch_free_space() {
  const uint64_t free = context_.env.free_bytes(context_.path);
  if (free == UINT64_MAX) return;
  space_check_.try_schedule(
      std::chrono::milliseconds(std::min(free / kFastestFillBytesPerMs, kLongestSpaceCheckMs)));
}

// A small log takes its full reserve while the disk still has room for it.
void LogMaintenance::check_free_space() {
  if (!log_.writer()->is_small() || health_.has_failed()) return;
  if (may_have_small_log()) return watch_free_space();
  log_.writer()->rest();
  make_files();
}

// What the log keeps ready for writers who do not come.
void LogMaintenance::drop_unused_segments() {
  log_.writer()->use_long_segments(false);
  const std::size_t small_bytes = rested_bytes_ = small_log_bytes();
  if (small_bytes != 0) plan_for_deletions();
  log_.writer()->rest(small_bytes);
  if (const Status shortened = shorten_log(); !shortened.ok()) {
    context_.log(LogLevel::kWarning, "the log was not shortened: " + shortened.to_string());
  }
  if (!log_.writer()->is_small()) return;
  close_files();
  watch_free_space();
}

void LogMaintenance::leave_long_segments() {
  log_.writer()->use_long_segments(false);
  log_.writer()->rest();
  if (log_.is_archived()) return;
  const Status entered = log_.writer()->enter_short_segment();
  if (!entered.ok()) health_.note_write_failure(entered);
}

// Where all of the log is in tables, most of its last segment is room for nothing. An archive gets
// whole segments, and would get more of them.
Status LogMaintenance::shorten_log() {
  if (log_.is_archived() || !commits_.is_all_in_tables()) return {};
  LogWriter& writer = *log_.writer();
  const uint64_t before = writer.end();
  if (const Status entered = writer.enter_short_segment(); !entered.ok()) {
    health_.note_write_failure(entered);
    return {};
  }
  Result<std::optional<VersionEdit>> restarted = commits_.restart_at_log_end(before);
  if (!restarted.ok()) writer.drop_spares();
  ASHLAR_TRY_ASSIGN(std::optional<VersionEdit> edit, std::move(restarted));
  if (!edit) return {};
  const uint64_t start = edit->log_start.value_or(0);
  // Others may have committed and flushed since the segment was entered.
  edit->log_synced = std::min(start, writer.durable());
  Status status = versions_.apply(std::move(*edit), {}, memory_.publisher());
  if (status.ok()) status = log_.release(start);
  writer.drop_spares();
  return status;
}

}  // namespace ashlar
