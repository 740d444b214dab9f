#include "db/background/scrub_schedule.h"

#include <string>

namespace ashlar {
namespace {

constexpr int kScrubsPutOff = 60;
constexpr std::chrono::milliseconds kScrubPause{1000};

}  // namespace

void ScrubSchedule::schedule_scrub(std::chrono::milliseconds wait) {
  if (context_.options.scrub_bytes_per_second == uint64_t{0}) return;
  tasks_.submit(Lane::kMaintenance, wait, [this] { scrub(); });
}

// Lets flushes and merges go first, but not for ever.
void ScrubSchedule::scrub() {
  const bool busy = counters_.merge_running.load() || views_.immutable_count() > 0;
  if (busy && ++scrubs_put_off_ < kScrubsPutOff) {
    schedule_scrub(kScrubPause);
    return;
  }
  scrubs_put_off_ = 0;
  const auto version = versions_.current();
  schedule_scrub(scrubber_.step(*version, [this](const std::string& problem) {
    context_.log(LogLevel::kError, "scrubbing found damage: " + problem);
    context_.tell({.kind = Event::Kind::kCorruptionFound, .message = problem});
  }));
}

}  // namespace ashlar
