#include "server/run/database_swap.h"

#include <chrono>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "base/utc_time.h"
#include "db/folder_swap.h"
#include "server/run/writer.h"

namespace ashlar::redis {
namespace {

// Before clients that use the old database are disconnected.
constexpr std::chrono::milliseconds kSwapGrace{500};
// A backup cannot be ended, so requests are served again between attempts.
constexpr std::chrono::milliseconds kSwapAttemptTime{2000};
constexpr std::chrono::milliseconds kSwapPause{1000};

// Such as "aside-20260131T120000Z-4711".
std::string aside_label(Env& env) {
  std::string now = utc_text(env.wall_clock_us());
  std::erase_if(now, [](char byte) { return byte == '-' || byte == ':'; });
  return "aside-" + now + "-" + std::to_string(env.random() % 10000);
}

}  // namespace

Result<std::string> swap_files(Shard& shard, const SwapRequest& request) {
  Env& env = shard.engine().env();
  const std::string folder = shard.engine().path();
  CommitRelay* const relay = shard.engine().relay();
  EngineHosting hosting = shard.engine().hosting();
  hosting.snapshots = request.only_reopens ? shard.engine().snapshot_registry() : nullptr;
  // A database that has failed is replaced like any other.
  const Status closed = Database::close(shard.take_database());
  if (request.only_reopens) ASHLAR_TRY(closed);
  Result<std::string> kept =
      request.only_reopens
          ? std::string()
          : swap_in_database(env, folder, request.keeps_old ? aside_label(env) : "");
  Options options = request.options;
  options.create_if_missing = false;
  ASHLAR_TRY_ASSIGN(auto database, DatabaseInternals::open_follower(folder, options, hosting));
  DatabaseInternals::engine(*database).set_relay(relay);
  shard.open(std::move(database));
  return kept;
}

bool close_shard(ServerState& server, Shard& shard,
                 const std::function<bool(std::chrono::milliseconds waited)>& keeps_waiting) {
  return shard.close([&](std::chrono::milliseconds waited) {
    if (waited > kSwapGrace) {
      for (const auto& client : server.clients.all()) {
        if ((client->is_in_transaction || client->is_on_worker) && client->shard == &shard)
          client->kill();
      }
    }
    return keeps_waiting(waited);
  });
}

Result<std::string> swap_database(ServerState& server, Shard& shard, const SwapRequest& request) {
  const auto keeps_waiting = [&](std::chrono::milliseconds waited) {
    shard.writer->drop_optimistic_runs();
    return waited < kSwapAttemptTime && !request.is_cancelled();
  };
  while (!request.is_cancelled()) {
    std::optional<Result<std::string>> kept;
    shard.writer->run_exclusively([&] {
      if (!close_shard(server, shard, keeps_waiting)) return;
      kept = swap_files(shard, request);
      if (!shard.is_closed()) shard.writer->note_new_database();
    });
    if (kept) return std::move(*kept);
    if (!request.is_cancelled()) std::this_thread::sleep_for(kSwapPause);
  }
  return Status::aborted("the copy was cancelled");
}

}  // namespace ashlar::redis
