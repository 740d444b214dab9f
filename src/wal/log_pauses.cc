#include "wal/log_pauses.h"

#include <algorithm>

namespace ashlar {
namespace {

constexpr uint64_t kStepsPerSpan = 512;
constexpr std::chrono::milliseconds kPausePerStep{4};
// A commit that takes several steps waits for as many, up to a few.
constexpr uint64_t kMostStepsAtOnce = 5;
// Of commits of this size, a disk takes so few that one in a thousand would pause. They make fewer
// and longer pauses, as far as these stay rarer than that.
constexpr uint64_t kLeastBytesForLongPause = 512;
constexpr uint64_t kStepsOfLongPause = 3;
constexpr SequenceNumber kCommitsPerLongPause = 2048;
constexpr SequenceNumber kLongPausesSavedUp = 16;

}  // namespace

std::chrono::milliseconds LogPauses::begin(const Situation& now) {
  if (now.position < next_position_) return {};
  // Those who pause side by side share a step.
  const uint64_t step = std::max<uint64_t>(now.span_bytes / kStepsPerSpan / ++pausing_, 1);
  next_position_ = now.position + step;
  const uint64_t least = may_be_long(now) ? kStepsOfLongPause : 1;
  return std::clamp(now.commit_bytes / step, least, kMostStepsAtOnce) * kPausePerStep;
}

bool LogPauses::may_be_long(const Situation& now) {
  if (now.commit_bytes < kLeastBytesForLongPause) return false;
  if (now.sequence < paid_up_to_ + kCommitsPerLongPause) return false;
  const SequenceNumber saved =
      std::min(now.sequence - paid_up_to_, kLongPausesSavedUp * kCommitsPerLongPause);
  paid_up_to_ = now.sequence - saved + kCommitsPerLongPause;
  return true;
}

}  // namespace ashlar
