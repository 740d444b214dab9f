// On which thread a request runs, within which limits, and where it goes when it exceeds them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/no_wait.h"
#include "read/value_size_limit.h"
#include "server/run/executor.h"

namespace ashlar::redis {

inline constexpr CommandFlags kDataFlags = kRead | kWrite | kWriterThread;
inline constexpr CommandFlags kNotInlineFlags = kWriterThread | kSlow | kOffLoop | kOwnCommit;

// An EXEC cannot undo what administrative commands and those of the script cache have done.
bool is_repeatable(const Client& client);

// The `flags` of the functions below.
CommandFlags routing_flags(const Client& client, const Command& command);

inline bool is_for_long_commands(Place place) {
  return place == Place::kScanner || place == Place::kCoordinator;
}

inline bool needs_batch(const Client& client, CommandFlags flags) {
  return (flags & kOwnCommit) != 0 ||
         (client.transaction == nullptr && (flags & (kWrite | kWriterThread)) != 0);
}

inline bool needs_solitude(const Client& client, CommandFlags flags) {
  return client.transaction != nullptr && (flags & kWriterThread) != 0;
}

// Where a command has to go; nullopt if it can run at the venue.
std::optional<Place> relocation(const Client& client, CommandFlags flags, const Venue& venue);
uint64_t step_limit(const Client& client, CommandFlags flags, Place place);
// Sets the destination after an attempt that was undone.
void move_on(Client& client, CommandFlags flags, Venue& venue, Obstacle obstacle);

// Watches one attempt for the reasons to undo it. A handler may have swallowed the refusal of a
// read, so its result is not trusted after one.
//
// Threads: the one that made it.
class AttemptLimits {
 public:
  AttemptLimits(const Client& client, CommandFlags flags, Venue& venue, Store& store);

  bool met_large_value() const { return value_limit_ && value_limit_->was_exceeded(); }
  // After the handler.
  bool must_undo();
  Obstacle obstacle() const;

 private:
  bool meets_fence();

  const Client& client_;
  Venue& venue_;
  Store& store_;
  std::optional<NoWaitScope> no_wait_;
  std::optional<ValueSizeLimit> value_limit_;
  const std::size_t first_write_;
};

void park(Client& client, std::function<bool()> is_over);
// Gives up its place in the line for a cluster's locked slots.
inline void end_turn(const Client& client) {
  if (client.route.session != nullptr) client.route.session->end_turn();
}

}  // namespace ashlar::redis
