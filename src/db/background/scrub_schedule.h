// Runs the Scrubber in the background, at a lower priority than flushes and compactions.
#pragma once

#include <chrono>

#include "db/background/scrubber.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/task.h"
#include "read/view_publisher.h"
#include "version/version_set.h"

namespace ashlar {

// Threads: any.
class ScrubSchedule {
 public:
  ScrubSchedule(const EngineContext& context, const Counters& counters, TaskRunner& tasks,
                MemoryBudget* budget, const VersionSet& versions, const ViewPublisher& views)
      : context_(context),
        counters_(counters),
        tasks_(tasks),
        versions_(versions),
        views_(views),
        scrubber_(context.env, context.options.scrub_bytes_per_second, budget) {}

  void start() { schedule_scrub(scrubber_.first_wait(*versions_.current())); }
  ScrubStatistics statistics() const { return scrubber_.statistics(); }

 private:
  void schedule_scrub(std::chrono::milliseconds wait);
  void scrub();

  const EngineContext& context_;
  const Counters& counters_;
  TaskRunner& tasks_;
  const VersionSet& versions_;
  const ViewPublisher& views_;
  Scrubber scrubber_;
  int scrubs_put_off_ = 0;  // in a row; by the scrubbing task alone
};

}  // namespace ashlar
