#include "server/run/placement.h"

#include <chrono>
#include <utility>

#include "server/run/optimistic_run.h"
#include "server/run/read_misses.h"
#include "server/run/write_fence.h"

namespace ashlar::redis {
namespace {

// Steps (types/allowance.h) of one command: about 0.2 ms on an event loop, 20 ms on a reader, and a
// few hundred documents of a query in the writer.
constexpr uint64_t kLoopSteps = 1000;
constexpr uint64_t kReaderSteps = 100'000;
constexpr uint64_t kWriterQuerySteps = 10'000;
// An attempt that has taken longer is not repeated for each miss.
constexpr uint64_t kShortAttemptNs = 3'000'000;

// A blocked client is served right after the write that wakes it.
bool may_leave_writer(const Client& client) {
  return !client.retries.may_hold_writer && !client.wait.ready_key &&
         client.optimistic_run == nullptr && is_repeatable(client);
}

bool can_run_optimistically(const Client& client, CommandFlags flags) {
  if (client.transaction != nullptr) return (flags & kOwnCommit) != 0;
  const CommandFlags own = client.is_in_multi() ? client.queued_flags : flags;
  const bool changes_metadata = (own & kAdmin) != 0 && (own & kQuery) == 0;
  return (flags & kWrite) != 0 && (own & kNoTransaction) == 0 && !changes_metadata;
}

Place leave_writer(Client& client, CommandFlags flags) {
  const bool only_reads = !needs_batch(client, flags) && !needs_solitude(client, flags);
  if ((only_reads || can_run_optimistically(client, flags)) && try_detour(client))
    return only_reads ? Place::kReader : Place::kOptimistic;
  client.retries.may_hold_writer = true;
  return Place::kWriter;
}

Place after_limit(Client& client, CommandFlags flags, const Venue& venue) {
  if (!needs_batch(client, flags))
    return venue.place == Place::kReader ? Place::kScanner : Place::kReader;
  if (venue.lacked_memory) client.needs_all_memory = true;
  const bool is_long = venue.place == Place::kWriter && !venue.lacked_memory;
  return is_long ? leave_writer(client, flags) : Place::kWriter;
}

Place after_miss(Client& client, CommandFlags flags, Venue& venue, uint64_t duration_ns) {
  if (venue.is_batch) note_write_miss(venue.shard);
  const bool has_worker = venue.place == Place::kWriter ? can_run_optimistically(client, flags)
                                                        : !needs_batch(client, flags);
  const bool is_short = duration_ns < kShortAttemptNs || !has_worker;
  if (is_short && try_fetch(client)) return Place::kFetching;
  if (venue.place == Place::kWriter) return leave_writer(client, flags);
  client.retries.fetches = kMaximumFetches;
  if (venue.place == Place::kReader || venue.place == Place::kScanner) return venue.place;
  return after_limit(client, flags, venue);
}

}  // namespace

bool is_repeatable(const Client& client) {
  return (client.queued_flags & (kAdmin | kBroadcasts)) == 0;
}

// EXEC is routed like its commands. Only the writer can check watches.
CommandFlags routing_flags(const Client& client, const Command& command) {
  if (client.transaction != nullptr && command.has(kScript))
    return (command.flags & ~CommandFlags{kWriterThread}) | kOffLoop;
  if (!client.is_in_multi() || !command.has(kRunsQueue)) return command.flags;
  const CommandFlags queued = client.queued_flags & (kDataFlags | kSlow | kQuery | kOffLoop);
  return command.flags | queued | (client.watches.empty() ? CommandFlags{0} : kWrite);
}

std::optional<Place> relocation(const Client& client, CommandFlags flags, const Venue& venue) {
  const auto unless = [](bool is_there, Place place) {
    return is_there ? std::nullopt : std::optional(place);
  };
  const bool is_on_writer = venue.place == Place::kWriter;
  if ((flags & (kLoopThread | kAfterBatch)) != 0)
    return unless(venue.place == Place::kLoop, Place::kLoop);
  if ((flags & kCoordinates) != 0)
    return unless(venue.place == Place::kCoordinator, Place::kCoordinator);
  if (needs_solitude(client, flags)) return unless(is_on_writer && !venue.is_batch, Place::kWriter);
  if (needs_batch(client, flags)) {
    if ((flags & kNotInlineFlags) == 0) return unless(venue.is_batch, Place::kLoopWriter);
    return unless(is_on_writer && venue.is_batch, Place::kWriter);
  }
  if ((flags & kSlow) != 0) return unless(venue.place == Place::kScanner, Place::kScanner);
  if ((flags & kOffLoop) != 0 && (venue.place == Place::kLoop || venue.place == Place::kLoopWriter))
    return Place::kReader;
  return unless(client.transaction == nullptr || !venue.is_batch, Place::kLoop);
}

uint64_t step_limit(const Client& client, CommandFlags flags, Place place) {
  if (place == Place::kReader) return kReaderSteps;
  if (place == Place::kWriter && (flags & kQuery) != 0 && may_leave_writer(client))
    return kWriterQuerySteps;
  const bool must_run_here =
      needs_batch(client, flags) || needs_solitude(client, flags) || !client.wait.keys.empty();
  const bool is_last_resort =
      is_for_long_commands(place) || (place == Place::kWriter && must_run_here);
  return is_last_resort || (flags & kLoopThread) != 0 ? Allowance::kUnlimited : kLoopSteps;
}

AttemptLimits::AttemptLimits(const Client& client, CommandFlags flags, Venue& venue, Store& store)
    : client_(client),
      venue_(venue),
      store_(store),
      first_write_(venue.transaction.writes().size()) {
  const bool is_on_loop = venue.place == Place::kLoop || venue.place == Place::kLoopWriter;
  if (is_on_loop || venue.memory_divisor > 1)
    value_limit_.emplace(is_on_loop ? 0 : store.allowance().memory_limit());
  if (is_on_loop || venue.place == Place::kWriter) {
    if (is_on_loop || may_leave_writer(client)) no_wait_.emplace();
  } else if ((flags & (kQuery | kScript)) != 0 && client.retries.fetches < kMaximumFetches &&
             is_repeatable(client)) {
    no_wait_.emplace().end_at(std::chrono::steady_clock::now() +
                              std::chrono::nanoseconds(kShortAttemptNs));
  }
  venue.met_fence = nullptr;
}

bool AttemptLimits::meets_fence() {
  const OptimisticRun* const run = client_.optimistic_run.get();
  if ((run != nullptr && run->has_fence()) || client_.wait.ready_key || !is_repeatable(client_))
    return false;
  std::erase_if(venue_.shard.fences, std::mem_fn(&WriteFence::is_lifted));
  for (const auto& fence : venue_.shard.fences) {
    if (fence->covers_any(venue_.transaction.writes().journal().subspan(first_write_)))
      venue_.met_fence = fence;
  }
  return venue_.met_fence != nullptr;
}

Obstacle AttemptLimits::obstacle() const {
  if (client_.route.session != nullptr && client_.route.session->must_route_again())
    return Obstacle::kRouting;
  if (store_.has_met_recent_expiry()) return Obstacle::kRecentExpiry;
  if (store_.allowance().is_exhausted() || met_large_value()) return Obstacle::kLimit;
  if (no_wait_ && no_wait_->was_refused()) return Obstacle::kDisk;
  return venue_.met_fence != nullptr ? Obstacle::kFence : Obstacle::kNone;
}

bool AttemptLimits::must_undo() {
  return obstacle() != Obstacle::kNone ||
         (venue_.is_batch && !venue_.shard.fences.empty() && meets_fence());
}

void move_on(Client& client, CommandFlags flags, Venue& venue, Obstacle obstacle) {
  const uint64_t begun_ns = std::exchange(venue.now_ns, steady_ns());
  if (venue.is_batch && obstacle != Obstacle::kRouting) client.has_deferred_write = true;
  if (obstacle == Obstacle::kFence) {
    park_behind(client, std::exchange(venue.met_fence, nullptr));
  } else if (obstacle == Obstacle::kDisk) {
    client.destination = after_miss(client, flags, venue, venue.now_ns - begun_ns);
  } else if (obstacle == Obstacle::kLimit) {
    client.destination = after_limit(client, flags, venue);
  } else {
    client.destination = obstacle == Obstacle::kRouting ? Place::kLoop : Place::kWriter;
  }
  // After a run in vain it keeps its place, so that new locks do not defeat the next one.
  const bool is_first_run = client.destination == Place::kOptimistic && client.retries.detours == 1;
  if (obstacle == Obstacle::kFence || is_first_run) end_turn(client);
}

void park(Client& client, std::function<bool()> is_over) {
  client.suspension.is_over = std::move(is_over);
  client.suspension.wake_ns = UINT64_MAX;
  client.destination = Place::kParked;
}

}  // namespace ashlar::redis
