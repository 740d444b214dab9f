// The wait of blocking commands for a write to their keys, on any shard.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/mutex.h"
#include "cluster/span/span_job.h"

namespace ashlar::cluster {

// Ownership: shared by the waiting commands. The shards forget it after the last one.
// Threads:   any.
class Sleep {
 public:
  // Takes the span of `work`, and unlocks.
  static std::shared_ptr<Sleep> begin(SpanWork* work, bool ends_with_key);

  // Calls it once, on any thread, maybe at once.
  void on_end(std::function<void()> wake);

 private:
  void end();

  std::unique_ptr<Span> span_;
  Mutex mutex_;
  bool has_ended_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::vector<std::function<void()>> wakes_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
