// The source of a ChangeFeed's commits.
#pragma once

#include "ashlar/changes.h"

namespace ashlar {

// The functions mean the same as in ChangeFeed.
class ChangeFeed::State {
 public:
  virtual ~State() = default;

  virtual Result<std::optional<ChangeSet>> next(std::chrono::nanoseconds timeout) = 0;
  virtual std::string token() const = 0;
  virtual void interrupt() = 0;

  std::shared_ptr<void> lease;  // see DatabaseInternals::lease()
};

class Engine;

// As Database::changes(). The engine must outlive the feed. `sequence` stands for a snapshot.
Result<ChangeFeed> open_engine_feed(Engine& engine, const ChangeOptions& options,
                                    std::optional<uint64_t> sequence = {});

}  // namespace ashlar
