#include "feed/commit_reader.h"

#include <algorithm>

#include "base/best_effort.h"
#include "base/try.h"

namespace ashlar {

CommitReader::CommitReader(const Engine& engine, SequenceNumber after)
    : engine_(engine),
      follower_(engine.env(), engine.path(), after, engine.backlog().nearest_place(after)) {}

CommitReader::~CommitReader() {
  if (has_place_) best_effort([&] { engine_.backlog().remember(follower_.place()); });
}

Result<std::optional<LogFrame>> CommitReader::next() {
  const bool knows_end = !engine_.read_only();
  if (knows_end && last() >= engine_.last_visible()) return std::optional<LogFrame>();
  Result<std::optional<LogFrame>> frame =
      follower_.next(knows_end ? engine_.log_end() : UINT64_MAX);
  has_place_ = frame.ok() && frame->has_value();
  if (has_place_ || !frame.ok() || last() >= engine_.last_visible()) return frame;
  return Status::not_found("commit " + std::to_string(last() + 1) +
                           " is missing from the WAL, or damaged");
}

Status CommitReader::read_huge_value(const Operation& set, std::string* value) const {
  return read_logged_value(engine_.env(), engine_.path(), set, value);
}

void CommitReader::wait(std::chrono::nanoseconds timeout,
                        const std::function<bool()>& has_ended) const {
  // Another process gives no signal.
  constexpr std::chrono::nanoseconds kPollInterval = std::chrono::milliseconds(10);
  if (engine_.read_only()) timeout = std::min(timeout, kPollInterval);
  engine_.commit_signal().wait_for(timeout,
                                   [&] { return engine_.last_visible() > last() || has_ended(); });
}

}  // namespace ashlar
