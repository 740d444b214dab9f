#include "db/background/space_search.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "env/memory_env.h"

namespace ashlar {
namespace {

constexpr std::chrono::seconds kLongestWaitOfSet{3};
constexpr uint64_t kRefusalNs = 1'000'000'000;
// The jobs that have the ballast mostly free space, but they can fail.
constexpr int kMaximumBallastWaits = 32;
constexpr uint64_t kMinimumReleasedLogBytes = 64 << 10;
constexpr uint64_t kMinimumManifestRoomBytes = 32 << 10;

enum class SpaceStep : unsigned char {
  kDropBacklog,
  kFlush,
  kSmallFlush,
  kPurge,
  kAwaitMerges,
  kLastResort
};

// Another job may take the space that a step has freed, so a deletion tries twice. Before it takes
// from the ballast, it also flushes a short WAL, and merges the small SSTables that this leaves.
constexpr std::array kStepsOfDeletion{
    SpaceStep::kDropBacklog, SpaceStep::kFlush,       SpaceStep::kPurge, SpaceStep::kAwaitMerges,
    SpaceStep::kSmallFlush,  SpaceStep::kAwaitMerges, SpaceStep::kPurge, SpaceStep::kLastResort};
constexpr std::array kStepsOfSet{SpaceStep::kDropBacklog, SpaceStep::kFlush, SpaceStep::kPurge};

}  // namespace

bool SpaceSearch::advance(SpaceRequest* request) {
  if (parts_.health.is_deferred()) return false;  // [ENG-10]
  return request->frees_space ? advance_deletion(request) : advance_set(request);
}

void SpaceSearch::release_all() {
  constexpr int kMaximumPurges = 16;
  parts_.log.drop_backlog();
  parts_.log.writer()->drop_spares();
  if (flush_releases_segment()) flush();
  for (int purges = 0; purges < kMaximumPurges; ++purges) {
    if (!parts_.reclaimer.wait_for_space([] { return false; })) break;
  }
}

// Each opening leaves a short segment, and its flush a small SSTable. On a full disk they would use
// up the ballast before any deletion had to search for space.
void SpaceSearch::keep_room_for_opening() {
  // Opening waits for compactions and purges only with less room than this.
  constexpr uint64_t kRoomForMerges = 1 << 20;
  constexpr uint64_t kRoomForPurges = 96 << 10;
  const auto lacks = [this](uint64_t bytes) {
    const uint64_t needed = parts_.log_maintenance.ballast_plan().table_job_bytes;
    return parts_.log.writer()->room_bytes() < std::min(bytes, needed);
  };
  if (lacks(UINT64_MAX)) flush();
  if (!lacks(kRoomForMerges)) return;
  // After a compaction has failed, the next ones are picked to fit the room.
  for (int attempt = 0; attempt < 2; ++attempt) {
    parts_.scheduler.schedule_settling(true);
    if (parts_.scheduler.wait_for_merges(2).ok()) break;
  }
  if (lacks(kRoomForPurges)) release_all();
}

bool SpaceSearch::advance_deletion(SpaceRequest* request) {
  if (request->step >= kStepsOfDeletion.size()) return false;
  const SpaceStep step = kStepsOfDeletion[request->step++];
  if (step == SpaceStep::kDropBacklog) parts_.log.drop_backlog();
  if (step == SpaceStep::kFlush && flush_releases_segment()) flush();
  if (step == SpaceStep::kSmallFlush && parts_.log.writer()->segments().size() > 1) flush();
  if (step == SpaceStep::kAwaitMerges) static_cast<void>(parts_.scheduler.wait_for_merges(1));
  if (step == SpaceStep::kPurge && parts_.reclaimer.wait_for_space([] { return false; })) {
    --request->step;
  }
  renew_reserve(*request, step == SpaceStep::kLastResort);
  return true;
}

bool SpaceSearch::advance_set(SpaceRequest* request) {
  Env& env = parts_.context.env;
  const SequenceNumber range_deletion = parts_.counters.last_range_deletion.load();
  if (request->deadline_ns == 0) {
    const uint64_t now_ns = env.monotonic_ns();
    if (now_ns < refusing_until_ns_ && range_deletion == refused_range_deletion_) return false;
    request->deadline_ns = now_ns + std::chrono::nanoseconds(kLongestWaitOfSet).count();
    parts_.tasks.submit(Lane::kLog, kLongestWaitOfSet, [this] { parts_.reclaimer.wake(); });
  }
  const auto is_late = [&] { return env.monotonic_ns() >= request->deadline_ns; };
  if (!is_late() && parts_.scheduler.wait_for_ballast()) return true;
  if (request->step >= kStepsOfSet.size()) {
    // In memory a search is cheap, and the set after a deletion must find its space.
    if (parts_.context.hosting.memory_env != nullptr) return false;
    refusing_until_ns_ = env.monotonic_ns() + kRefusalNs;
    refused_range_deletion_ = range_deletion;
    return false;
  }
  const SpaceStep step = kStepsOfSet[request->step++];
  if (step == SpaceStep::kDropBacklog) parts_.log.drop_backlog();
  if (step == SpaceStep::kFlush && (request->is_huge_value || flush_releases_segment())) flush();
  if (step == SpaceStep::kPurge && parts_.reclaimer.wait_for_space(is_late)) --request->step;
  return true;
}

// A flush that releases next to nothing of the WAL would take more space than it frees.
bool SpaceSearch::flush_releases_segment() const {
  const std::vector<SegmentInfo> segments = parts_.log.writer()->segments();
  const uint64_t least_start = segments.front().start + kMinimumReleasedLogBytes;
  return std::ranges::any_of(segments, [&](const SegmentInfo& segment) {
    return segment.start >= least_start && segment.start <= parts_.log.writer()->end();
  });
}

// The WAL need not keep what is in SSTables. The retry shows whether that has helped.
void SpaceSearch::flush() {
  static_cast<void>(parts_.scheduler.flush());
  parts_.jobs.drop_unneeded_values();
  parts_.log.drop_backlog();
  parts_.log.writer()->drop_spares();
  parts_.memory.collect_retired();
}

// Deletions leave the space that a purge needs. Where that is gone, further deletions may still
// empty whole files; the very last bytes are for the deletion of a range.
void SpaceSearch::renew_reserve(const SpaceRequest& request, bool is_last_resort) {
  const BallastPlan plan = parts_.log_maintenance.ballast_plan();
  const uint64_t manifest_bytes = std::max(plan.manifest_bytes, kMinimumManifestRoomBytes);
  // A flush can release the only segment once another follows it.
  const bool frees_more = request.deletes_ranges || parts_.log.writer()->segments().size() == 1;
  const uint64_t least = frees_more ? manifest_bytes : 2 * manifest_bytes;
  // Purges that a snapshot holds up will need their space later.
  const bool is_held_up = parts_.jobs.horizon() < parts_.counters.last_deletion.load();
  const bool takes_all = is_last_resort && (request.deletes_ranges || !is_held_up);
  const uint64_t kept = takes_all ? least : std::max(least, plan.job_bytes);
  const Overdraft overdraft(
      is_last_resort && !is_held_up ? parts_.context.hosting.memory_env.get() : nullptr,
      request.commit_bytes);
  for (int waits = 0; waits < kMaximumBallastWaits; ++waits) {
    const Status renewed = parts_.log.writer()->renew_reserve(request.commit_bytes, kept);
    if (renewed.ok() || !parts_.scheduler.wait_for_ballast()) return;
  }
}

}  // namespace ashlar
