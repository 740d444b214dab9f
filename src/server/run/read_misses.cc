#include "server/run/read_misses.h"

#include <algorithm>
#include <new>

#include "commands/core/probes.h"
#include "server/run/router.h"

namespace ashlar::redis {
namespace {

constexpr unsigned kMaximumDetours = 3;
constexpr int kProbedWritesPerMiss = 8;
constexpr std::size_t kProbedRequests = 256;
// After so many requests, probing ends if it has taken so long.
constexpr std::size_t kProbesPerTimeCheck = 32;
constexpr uint64_t kLongestProbingNs = 2'000'000;

void probe_request(const Client& client, Store& store, std::size_t number) {
  const Request& request = client.requests[number];
  const Command* const command = request.command;
  if (command == nullptr || !command->accepts_count(request.argument_count)) return;
  const Arguments arguments = client.arguments_of(request);
  if (client.is_restricted && !client.access->permits(client, *command, arguments)) return;
  if (number == client.next_request && client.is_in_multi() && command->has(kRunsQueue)) {
    prefetch_items(0, client.queued_count,
                   [&](std::size_t i) { probe_queued(store, client, (*client.queue)[i]); });
  } else {
    probe_command(store, client.database, *command, arguments,
                  client.request_seed + (number - client.next_request));
  }
}

}  // namespace

bool try_fetch(Client& client) {
  Retries& retries = client.retries;
  if (client.reads.miss_count() == 0 || retries.fetches >= kMaximumFetches) return false;
  if (retries.begun_ns == 0) retries.begun_ns = steady_ns();
  ++retries.fetches;
  client.destination = Place::kFetching;
  return true;
}

bool try_detour(Client& client) {
  Retries& retries = client.retries;
  if (retries.begun_ns == 0) retries.begun_ns = steady_ns();
  retries.may_hold_writer = retries.detours >= kMaximumDetours;
  if (!retries.may_hold_writer) ++retries.detours;
  return !retries.may_hold_writer;
}

void note_write_miss(Shard& shard) {
  shard.writes_to_probe.store(kProbedWritesPerMiss, std::memory_order_relaxed);
}

void probe_requests(ServerState& server, Client& client, Venue& venue, std::size_t first) {
  ProbedRequests& probed = client.probed;
  const std::size_t end =
      probed.end != 0 ? probed.end : std::min(client.requests.size(), first + kProbedRequests);
  probed.unsettled = std::max(probed.unsettled, first);
  const ReadBuffer::Scope buffered(&server.threads.fetches, &client.reads);
  const NoWaitScope no_wait;
  const uint64_t misses = ReadBuffer::thread_misses();
  try {
    if (server.router != nullptr) server.router->probe(client, venue.store);
    for (std::size_t next = probed.unsettled, count = 1; next < end; ++count) {
      probe_request(client, venue.store, next++);
      if (ReadBuffer::thread_misses() == misses) probed.unsettled = next;
      probed.end = std::max(probed.end, next);
      const bool is_late =
          count % kProbesPerTimeCheck == 0 && steady_ns() - venue.now_ns > kLongestProbingNs;
      if (is_late || client.reads.is_full()) break;
    }
  } catch (const std::bad_alloc&) {
    probed.unsettled = probed.end;
  }
}

void probe_before_batch(ServerState& server, Client& client) {
  Shard& shard = *client.shard;
  if (shard.writes_to_probe.load(std::memory_order_relaxed) <= 0 && client.retries.fetches == 0)
    return;
  // One request finds its miss as quickly in a batch that waits for nothing.
  if (client.destination == Place::kLoopWriter && shard.proposer == nullptr &&
      server.settings.durability == Durability::kProcess && !client.is_in_multi() &&
      client.next_request + 1 == client.requests.size()) {
    return;
  }
  const Shard::Lease lease = shard.try_lease();
  if (!lease) return;
  Venue venue(shard, Place::kLoop, false);
  probe_requests(server, client, venue, client.next_request);
  if (try_fetch(client)) {
    client.has_deferred_write = true;
    return note_write_miss(shard);
  }
  if (client.retries.fetches == 0) shard.writes_to_probe.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace ashlar::redis
