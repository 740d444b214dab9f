#include "server/run/optimistic_workers.h"

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "env/read_ahead.h"
#include "server/run/command_memory.h"
#include "server/run/router.h"
#include "server/run/write_fence.h"
#include "server/run/writer.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kShortWriteThreads = 8;  // as many as there are small Lua states
constexpr std::size_t kLongWriteThreads = 64;  // most of them wait for their shard's turn
constexpr std::size_t kShortWriteMemoryDivisor = 32;

void send_to_writer(const ClientPointer& client) {
  client->destination = Place::kWriter;
  std::vector<ClientPointer> clients{client};
  client->shard->writer->submit(&clients, false);
}

// The open batch commits first, and later ones see the fence. Returns another one that is in its
// way, or null.
std::shared_ptr<const WriteFence> try_raise(const std::shared_ptr<WriteFence>& fence,
                                            Shard& shard) {
  const std::lock_guard turn(DatabaseInternals::indexes(shard.database()).commit_turn());
  std::erase_if(shard.fences, std::mem_fn(&WriteFence::is_lifted));
  for (const auto& other : shard.fences) {
    if (other->overlaps(*fence)) return other;
  }
  shard.fences.push_back(fence);
  return nullptr;
}

}  // namespace

OptimisticWorkers::OptimisticWorkers(ServerState* server, Parking* parking)
    : server_(*server),
      parking_(*parking),
      long_pool_(&server->threads.timers, {"ashlar-updater", kLongWriteThreads, kLongWriteThreads}),
      short_pool_(&server->threads.timers,
                  {"ashlar-updater", kShortWriteThreads, kShortWriteThreads}) {}

void OptimisticWorkers::submit(ClientPointer client) {
  if (client->needs_all_memory) return submit_long(client);
  short_pool_.submit([this, client = std::move(client)] { serve(client, true); });
}

void OptimisticWorkers::submit_long(const ClientPointer& client) {
  client->needs_all_memory = true;
  client->drop_reads();
  long_pool_.submit([this, shard = client->shard, client] {
    const Locked only_one(shard->long_write_mutex);
    serve(client, false);
  });
}

void OptimisticWorkers::serve(const ClientPointer& client, bool is_shared) {
  const std::shared_ptr<Shard> shard = client->shard;
  const Shard::Lease lease = shard->try_lease();
  if (!lease) return return_to_loop(*client);
  if (client->transaction != nullptr) return validate_commit(client);
  if (client->retries.detours == 1) return run(client, is_shared, false);
  const auto fence = std::make_shared<WriteFence>(*client);
  if (std::shared_ptr<const WriteFence> other = try_raise(fence, *shard)) {
    --client->retries.detours;
    park_behind(*client, std::move(other));
    return parking_.park(client);
  }
  run(client, is_shared, true);
  fence->lift();
  parking_.poke();
}

void OptimisticWorkers::validate_commit(const ClientPointer& client) {
  if (const std::shared_ptr<TransactionState> state = client->transaction->state) {
    const ReadBuffer::Scope buffered(&server_.threads.fetches, &client->reads,
                                     ReadBuffer::Waits::kKept);
    static_cast<void>(state->validate_flushed().ok());  // the writer gets its result
  }
  send_to_writer(client);
}

void OptimisticWorkers::run(const ClientPointer& client, bool is_shared, bool has_fence) {
  using Outcome = OptimisticRun::Outcome;
  const std::size_t memory_bytes =
      most_command_bytes(server_.settings) / (is_shared ? kShortWriteMemoryDivisor : 1);
  OptimisticRun run(*client, has_fence);
  Outcome outcome = Outcome::kNeedsWriter;
  client->record->is_on_worker = true;
  try {
    // After a conflict the writer tries again with these pages.
    const ReadBuffer::Scope buffered(&server_.threads.fetches, &client->reads,
                                     ReadBuffer::Waits::kKept);
    outcome = run.execute(*client, memory_bytes, is_shared);
    if (const Router* const router = server_.router) {
      Venue latest(*client->shard, Place::kOptimistic, false);
      prefetch_items(0, 1, [&](std::size_t) { router->probe(*client, latest.store); });
    }
  } catch (const std::bad_alloc&) {
    outcome = Outcome::kNeedsWriter;
  }
  client->record->is_on_worker = false;
  server_.counters.optimistic_runs.fetch_add(1, std::memory_order_relaxed);
  client->retries.fetches = 0;
  switch (outcome) {
    case Outcome::kNeedsRouting:
      return return_to_loop(*client);
    case Outcome::kNeedsMemory:
      return submit_long(client);
    case Outcome::kNeedsWriter:
      client->retries.may_hold_writer = true;
      return send_to_writer(client);
    case Outcome::kFinished:
      client->optimistic_run.reset(&run);
      send_to_writer(client);
      run.wait_for_release();
  }
}

}  // namespace ashlar::redis
