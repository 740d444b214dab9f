#include "db/background/log_shedder.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/limits.h"
#include "compaction/garbage_survey.h"

namespace ashlar {
namespace {

// A flush pays if the WAL has so many times the bytes that the flush would write.
constexpr uint64_t kLogBytesPerLiveByte = 3;
// A smaller WAL is not worth a flush's syncs, or the compaction that may follow.
constexpr uint64_t kMinimumShedBytes = 64 << 10;
constexpr uint64_t kTableBytesPerShedByte = 4;
// Closing waits for compactions only while they take milliseconds.
constexpr uint64_t kMaximumBytesSettledAtClosing = uint64_t{8} << 20;
constexpr uint64_t kMaximumMergesAtClosing = 4;
constexpr uint64_t kMinimumExpiryDelayMs = 1'000;
constexpr uint64_t kMaximumExpiryDelayMs = 60'000;

}  // namespace

LogShedder::LogShedder(const Parts& parts, std::function<void()> entries_expired)
    : parts_(parts),
      expiry_check_(parts.tasks, Lane::kMaintenance, Task::Rearm::kAtStart,
                    std::move(entries_expired)) {}

// The skipped end of a segment would count against the retention of a WAL that is kept.
bool LogShedder::flush_pays_at_rest() {
  return !parts_.log.is_kept() && flush_pays(Occasion::kRest);
}

void LogShedder::shed_before_closing() {
  if (flush_pays(Occasion::kClosing)) {
    if (!parts_.scheduler.flush().ok()) return;
    if (stored_bytes_of(*parts_.views.current()) <= kMaximumBytesSettledAtClosing) {
      parts_.scheduler.schedule_settling(true);
      static_cast<void>(parts_.scheduler.wait_for_merges(kMaximumMergesAtClosing).ok());
    }
  }
  if (parts_.log.is_kept() || !parts_.commits.is_all_in_tables()) return;
  if (reclaimable_bytes(Occasion::kClosing) >= kMinimumShedBytes)
    parts_.log_maintenance.drop_unused_segments();
}

// What a flush and a move to a short segment would give back; 0 where neither is wanted.
uint64_t LogShedder::reclaimable_bytes(Occasion occasion) const {
  const Health& health = parts_.health;
  if (parts_.context.hosting.threads != nullptr || health.has_failed() || health.is_out_of_space())
    return 0;
  const LogSpace space = parts_.log.writer()->space_from(parts_.versions.log_bounds().start);
  if (parts_.log.is_kept()) return space.replayed_bytes;
  // Closing cuts the last segment off.
  const uint64_t all_bytes = space.passed_bytes + space.replayed_bytes +
                             (occasion == Occasion::kRest ? space.unused_bytes : 0);
  const uint64_t small_bytes = parts_.log_maintenance.small_log_bytes();
  const uint64_t short_bytes = small_bytes != 0 ? small_bytes : kShortLogSegmentBytes;
  return std::max(space.replayed_bytes, all_bytes - std::min(all_bytes, short_bytes));
}

bool LogShedder::flush_pays(Occasion occasion) {
  const uint64_t log_bytes = reclaimable_bytes(occasion);
  if (log_bytes < std::max(kMinimumShedBytes, parts_.views.table_bytes() / kTableBytesPerShedByte))
    return false;
  // An optional flush must not be what fills the disk.
  if (parts_.commits.is_all_in_tables() ||
      parts_.context.env.free_bytes(parts_.context.path) < log_bytes)
    return false;
  // A read-only feed cannot turn retention on, and would lose its place.
  if (!parts_.log.is_kept() && parts_.context.env.is_followed(parts_.context.path)) return false;
  const uint64_t limit = log_bytes / kLogBytesPerLiveByte;
  const Liveness liveness = parts_.jobs.liveness_at(parts_.views.visible());
  const LiveMemtableBytes live = survey_live_bytes(liveness, limit);
  if (live.lasting_bytes + live.expiring_bytes <= limit) return true;
  if (live.lasting_bytes <= limit) {
    expiry_check_.try_schedule(std::chrono::milliseconds(std::clamp(
        live.next_expiry_ms - liveness.now_ms(), kMinimumExpiryDelayMs, kMaximumExpiryDelayMs)));
  }
  return false;
}

}  // namespace ashlar
