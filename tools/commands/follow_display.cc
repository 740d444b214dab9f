#include "tools/commands/follow_display.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "tools/format/units.h"

namespace ashlar::tools {
namespace {

using FollowPhase = migrate::FollowState::Phase;

std::string_view name_of(FollowPhase phase) {
  constexpr std::string_view kNames[] = {"copying", "following", "draining"};
  return kNames[static_cast<std::size_t>(phase)];
}

std::string text_of(const migrate::FollowState& state) {
  if (state.phase == FollowPhase::kCopying) {
    return fmt::format("copying: {} of about {}",
                       human_count(std::min(state.scanned_keys, state.source_keys)),
                       human_count(state.source_keys, "key", "keys"));
  }
  return fmt::format("{}: {} behind, {} waiting, about {} to drain", name_of(state.phase),
                     human_duration(state.behind), human_count(state.waiting_keys, "key", "keys"),
                     human_duration(state.expected_drain));
}

void replace_broken_outputs() {
  for (const int output : {STDOUT_FILENO, STDERR_FILENO}) {
    pollfd state{.fd = output, .events = 0, .revents = 0};
    if (poll(&state, 1, 0) <= 0) continue;
    int other = open("/dev/tty", O_WRONLY | O_NOCTTY | O_CLOEXEC);
    if (other < 0) other = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (other < 0 || other == output) continue;
    dup2(other, output);
    close(other);
  }
}

}  // namespace

FollowDisplay::~FollowDisplay() {
  clear();
  if (former_pipe_handler_) std::signal(SIGPIPE, *former_pipe_handler_);
}

void FollowDisplay::clear() {
  line_.reset();
  if (former_pipe_handler_) replace_broken_outputs();
}

void FollowDisplay::show(const migrate::FollowState& state) {
  using std::chrono::milliseconds;
  if (!former_pipe_handler_) former_pipe_handler_ = std::signal(SIGPIPE, SIG_IGN);
  replace_broken_outputs();
  const auto now = std::chrono::steady_clock::now();
  const bool is_new = std::exchange(phase_, state.phase) != state.phase;
  if (!is_new && now < next_) return;
  if (is_new && state.phase == FollowPhase::kFollowing)
    note("all keys are copied; to finish, stop the source's writers, and then press Control-C");
  if (!line_) line_.emplace(stderr, "", "");
  if (out_.json()) {
    out_.line(fmt::format(
        R"({{"phase": "{}", "scanned": {}, "keys": {}, "waiting": {}, "behind_ms": {}, "drain_ms": {}}})",
        name_of(state.phase), state.scanned_keys, state.source_keys, state.waiting_keys,
        state.behind.count(), state.expected_drain.count()));
    (void)out_.flush();
    next_ = now + milliseconds(1000);
  } else if (line_->visible()) {
    line_->show(text_of(state));
  } else {
    out_.note(text_of(state));
    next_ = now + milliseconds(10'000);
  }
}

void FollowDisplay::note(const std::string& message) {
  clear();
  out_.note(message);
}

}  // namespace ashlar::tools
