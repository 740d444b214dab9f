// The features that look at every request, and are usually off: CLIENT PAUSE, ASH.TURN, MONITOR,
// the latency log, and the refusal of stale reads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/mutex.h"
#include "db/write/write_turn.h"
#include "env/posix/posix_env.h"
#include "server/run/client.h"
#include "server/run/monitors.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// While all are off, a request pays for is_active() and for a test of its Session::observer. They
// do not apply to the requests of a cluster's other nodes.
//
// Threads: any, each with a client that it holds.
class RequestHooks final : public NestedObserver {
 public:
  explicit RequestHooks(ServerState* state) : state_(*state) {}

  bool is_active() const { return active_.load(std::memory_order_relaxed) != 0; }
  // Call it before each attempt at an admitted request while is_active(). False if the client has
  // to be parked. An error is the reply. It may set Session::observer.
  Result<bool> before(Client& client, Shard& shard);
  // Call it when the request has run, if Session::observer is set.
  void after(Client& client, uint64_t duration_ns);
  void note_nested(const Call& call) const override;

  // Call it at the start, and after the tunables have changed.
  void update();
  bool has_monitors() const { return has(kMonitor); }
  void add_monitor(const Client& client);
  // A pause that is in effect gets neither shorter nor less strict.
  void pause(uint64_t duration_ms, bool holds_reads);
  void unpause();
  bool is_paused() const { return steady_ns() < pause_end_ns_; }
  // Call update() after taking or ending it.
  WriteTurn& turn() { return turn_; }

 private:
  enum Feature : unsigned {
    kPause = 1,
    kMonitor = 2,
    kLatency = 4,
    kFreshReads = 8,
    kTurn = 16,
    kNoCopy = 32
  };

  bool has(unsigned features) const {
    return (active_.load(std::memory_order_relaxed) & features) != 0;
  }
  bool holds_back(const Client& client, Shard& shard, CommandFlags flags);
  void park_until_unpaused(Client& client) const;
  bool parks_for_turn(Client& client, Shard& shard);

  ServerState& state_;
  Monitors monitors_;
  WriteTurn turn_{*real_env()};
  Mutex mutex_;  // held while the following change
  std::atomic<unsigned> active_{0};
  std::atomic<uint64_t> pause_end_ns_{0};
  std::atomic<bool> pause_holds_reads_{false};
};

Result<WriteTurn::Holder> parse_turn_id(std::string_view argument);

// Sets ServerState::hooks, and adds MONITOR, ASH.TURN, CLIENT PAUSE and CLIENT UNPAUSE.
void add_hook_commands(ServerState* state, std::function<void()> poke_parking);

}  // namespace ashlar::redis
