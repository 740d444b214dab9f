// Shows the state of `import --follow`, and its messages.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "tools/io/output.h"
#include "tools/io/progress_bar.h"
#include "tools/migrate/follower.h"

namespace ashlar::tools {

// A terminal gets one line that is redrawn, a log a line every ten seconds, and --json an object
// every second. A new phase is shown at once.
//
// Threads: one.
class FollowDisplay {
 public:
  explicit FollowDisplay(const Output* out) : out_(*out) {}

  void show(const migrate::FollowState& state);
  void note(const std::string& message);
  // Call it before other output.
  void clear() { line_.reset(); }

 private:
  const Output& out_;
  std::optional<ProgressBar> line_;
  std::optional<migrate::FollowState::Phase> phase_;
  std::chrono::steady_clock::time_point next_;
};

}  // namespace ashlar::tools
