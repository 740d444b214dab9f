// What the router keeps about a client.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cluster/commit/span.h"
#include "cluster/front/request_plan.h"
#include "server/run/client.h"

namespace ashlar::cluster {

class QueryTrace;
class SpanBackend;

// Threads: the client's holder.
struct ClientRoute final : redis::RouterSession {
  // What the commands inside the running attempt may use.
  struct Running {
    int slot = -1;  // once it is known
    int first_slot = 0;
    int last_slot = -1;
    bool has_all = false;  // commands without keys
    bool is_meta = false;
    bool checks_unique_values = false;
    bool is_interrupted = false;     // it has to be undone, and routed again
    bool spans_shards = false;       // it runs on the gateway
    SpanBackend* backend = nullptr;  // of its Store there
    QueryTrace* trace = nullptr;     // inside ASH.PART TRACE
    // For checking the slots of the commands inside against the locks of the shard.
    const LockTable* locks = nullptr;
    uint64_t sequence = 0;
    bool writes = false;
    bool is_in_batch = false;
  };
  // What the router has found out about a request, until that is answered.
  struct Findings {
    std::vector<int> slots;  // that it uses, in ascending order
    bool uses_whole_shard = false;
    bool has_remote_watches = false;
    bool spans_shards = false;
    // Set if it runs on the gateway only to pass a locked prefix, and so keeps the rules of the
    // client port. -1 stands for the slot of the first key that it uses.
    std::optional<int> only_slot;
    std::shared_ptr<LockTable::Turn> turn;  // its place in the line for locked slots
    uint64_t locked_since_ns = 0;
    uint64_t deadline_ns = 0;  // of a gateway's request
  };

  void begin_requests() override { confirmed.clear(); }
  void end_request() override { found = {}; }
  void reset() override;
  void end_turn() override { found.turn.reset(); }
  bool must_route_again() const override;
  bool may_split() const override { return !group; }
  std::unique_ptr<RouterSession> fork() const override;
  void join(const RouterSession& part) override;
  void begin_optimistic_run() override { running.locks = nullptr; }
  void end_optimistic_run() override;
  std::pair<int, int> usable_slots() const override {
    return {running.first_slot, running.last_slot};
  }

  // Ends ASH.SHARD.
  void forget_shard();
  // False if the request was known to use it.
  bool add_slot(int slot);

  bool reads_stale = false;  // READONLY
  // ASH.SHARD: the group for commands without keys, and the slots that it must have, if any.
  std::optional<GroupId> group;
  SlotRange slots;
  uint64_t snapshot = 0;  // of a peer: the shard's snapshot to read at
  const Overlay* overlay = nullptr;
  uint64_t lock_timeout_ns = kRequestTimeoutNs;
  // What its open transaction has used, if that passes the locks key by key.
  std::optional<LockSet> transaction_keys;
  std::optional<uint64_t> transaction_idle_period;  // LockTable::idle_period() at its start
  // The groups whose leadership was confirmed after the present requests had arrived.
  std::vector<GroupId> confirmed;
  GroupId confirming = 0;

  // Of a gateway's client.
  std::size_t single_requests = 0;  // so many of its pipeline are not run together
  uint64_t lost_watches = 0;        // its EXECs in a row that WATCH has ended
  NodeId publisher = 0;             // has sent its last messages, which may still be on their way
  const Cut* cut = nullptr;         // at which the running request reads all shards

  RequestPlan plan;  // of the next request, once it is routed
  Running running;
  Findings found;
};

inline ClientRoute& route_of(const redis::Client& client) {
  return static_cast<ClientRoute&>(*client.route.session);
}
inline ClientRoute& route_of(const redis::Call& call) {
  return route_of(redis::client_of(call));
}

// Sets the cut at which the client's FanOut reads.
class AtCut {
 public:
  AtCut(const redis::Client& client, const Cut* cut) : route_(route_of(client)) {
    route_.cut = cut;
  }
  ~AtCut() { route_.cut = nullptr; }
  AtCut(const AtCut&) = delete;
  AtCut& operator=(const AtCut&) = delete;

 private:
  ClientRoute& route_;
};

}  // namespace ashlar::cluster
