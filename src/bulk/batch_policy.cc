#include "bulk/batch_policy.h"

#include <algorithm>
#include <thread>

#include "api/back_off.h"
#include "api/database_internals.h"
#include "env/posix/posix_env.h"

namespace ashlar::bulk {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t kMaximumBatchKeys = 1000;
constexpr int kMaximumConflicts = 100;
constexpr std::chrono::seconds kOutageTimeout{30};
constexpr milliseconds kOutagePause{100};

// The compactions that a batch causes run during the pause, so an equal one would not leave half.
constexpr int kPausePerWork = 2;
constexpr milliseconds kMaximumPause{1000};
constexpr milliseconds kMinimumProbeTime{10};
constexpr int kWorkPerProbe = 20;
constexpr int kQuietProbes = 3;

// Whether a holder or server has failed, or has ended the transaction. A server that refuses a
// batch has accepted the job before, so it is a replica during a failover.
bool is_outage(const Database& database, const Status& failure, bool is_batch) {
  using enum StatusCode;
  return DatabaseInternals::is_connected(database) &&
         (failure.is(kUncertain) || failure.is(kIoError) || failure.is(kBusy) ||
          failure.is(kAborted) || (is_batch && failure.is(kReadOnly)));
}

}  // namespace

void Attempts::note_success() {
  batch_size_ = std::min(kMaximumBatchKeys, batch_size_ + batch_size_ / 4 + 1);
  conflicts_ = 0;
  failing_since_.reset();
}

Status Attempts::note_failure(const Database& database, const Status& failure, std::size_t keys) {
  if (keys > 0) batch_size_ = std::max<std::size_t>(1, keys / 2);
  if (failure.is(StatusCode::kConflict)) {
    if (++conflicts_ > kMaximumConflicts) return failure;
    std::this_thread::sleep_for(pause_after(conflicts_, *real_env()));
    return {};
  }
  if (!is_outage(database, failure, keys > 0)) return keys > 1 ? Status() : failure;
  if (!failing_since_) failing_since_ = Clock::now();
  if (Clock::now() - *failing_since_ > kOutageTimeout) return failure;
  std::this_thread::sleep_for(kOutagePause);
  return {};
}

void Pacer::pause(const Database& database, Clock::time_point start) {
  const Clock::time_point now = Clock::now();
  const auto pause = std::min<Clock::duration>(kPausePerWork * (now - start), kMaximumPause);
  if (now < next_probe_) {
    if (quiet_probes_due_ > 0) std::this_thread::sleep_for(pause);
    return;
  }
  const auto time = std::max<Clock::duration>(pause, kMinimumProbeTime);
  next_probe_ = now + kWorkPerProbe * time;
  quiet_probes_due_ =
      sees_writes(database, time) ? kQuietProbes : std::max(0, quiet_probes_due_ - 1);
}

// Pauses, and compares sequence numbers. In a cluster the job's own last commit ends after its
// reply, so the first half of the time does not count.
bool Pacer::sees_writes(const Database& database, Clock::duration time) {
  std::this_thread::sleep_for(time / 2);
  const Result<Statistics> before = DatabaseInternals::backend(database).statistics();
  // A user may lack the permission, and each refusal is logged.
  if (before.status().is(StatusCode::kInvalidArgument)) next_probe_ = Clock::time_point::max();
  std::this_thread::sleep_for(time / 2);
  return !before.ok() || database.statistics().sequence != before->sequence;
}

}  // namespace ashlar::bulk
