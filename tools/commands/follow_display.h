// Shows the state of `import --follow`, and its messages.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "tools/migrate/follower.h"
#include "tools/output/output.h"
#include "tools/output/progress_bar.h"

namespace ashlar::tools {

// A terminal gets one line that is redrawn, a log a line every ten seconds, and --json an object
// every second. A new phase is shown at once.
//
// Control-C also ends the reader of a pipe, such as tee. So from the first show() on, output that
// has lost its reader goes to the terminal, or nowhere if there is none.
//
// Threads: one.
class FollowDisplay {
 public:
  explicit FollowDisplay(const Output* out) : out_(*out) {}
  ~FollowDisplay();
  FollowDisplay(const FollowDisplay&) = delete;
  FollowDisplay& operator=(const FollowDisplay&) = delete;

  void show(const migrate::FollowState& state);
  void note(const std::string& message);
  // Call it before other output.
  void clear();

 private:
  const Output& out_;
  std::optional<ProgressBar> line_;
  std::optional<migrate::FollowState::Phase> phase_;
  std::chrono::steady_clock::time_point next_;
  std::optional<void (*)(int)> former_pipe_handler_;
};

}  // namespace ashlar::tools
