// Runs a client's requests: admission, the choice of a thread, execution and accounting.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "server/run/client.h"
#include "server/run/gatekeeper.h"
#include "server/run/pubsub.h"
#include "server/run/request_hooks.h"
#include "server/state/server_state.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

// One transaction on one thread, in which requests run one after another. It is the writer's batch
// if it may write, and a snapshot otherwise.
struct Venue {
  Venue(Shard& of, Place at, bool may_write);

  // Replaces an unused read-only transaction with one that takes writes, and never commits them.
  void allow_trial_writes();

  Shard& shard;
  const Place place;
  const bool is_batch;
  std::shared_ptr<const void> snapshot;  // keeps an older one at which `transaction` reads
  TransactionState transaction;
  Store store;
  Effects effects;
  const uint64_t begun_ns;
  uint64_t now_ns;  // when the last request ended
  // A command may use this fraction of the memory that is allowed for one.
  std::size_t memory_divisor = 1;
  bool needs_confirmation = false;  // it has read a cluster's shard
  bool lacked_memory = false;       // a command was undone because that fraction was too small
  std::shared_ptr<const WriteFence> met_fence;  // with Obstacle::kFence
};

// Why an attempt was undone.
enum class Obstacle : unsigned char {
  kNone,
  kDisk,
  kLimit,  // of steps or memory
  kRecentExpiry,
  kRouting,
  kFence,
};

// Threads: any, each with a client that it holds.
class Executor {
 public:
  // A client's replies are handed to its connection once they are this long.
  static constexpr std::size_t kOutputPerTurn = std::size_t{256} << 10;

  enum class Step : unsigned char {
    kDone,
    kMoved,  // nothing happened: the request must run at client.destination
    kWaits,  // for what is in client.wait; only in a batch on the writer's thread
  };

  Executor(ServerState* state, PubSub* pubsub);

  // Runs requests at a place that is not the writer's, until one must move or the turn is over.
  // Sets client.destination.
  void run(Client& client, Place place);
  // Runs the next request.
  Step step(Client& client, Venue& venue);

  // Whether the next request must run on the writer's thread but outside a batch.
  static bool runs_alone(const Client& client);
  // Ends the next request with an error, or if `status` is ok as a timeout does, without running
  // it.
  void answer(Client& client, const Status& status);

  // --- For a Router that runs requests by itself ---
  // Whether a later request of the client would pass the checks that step() makes.
  bool admits(const Client& client, const Request& request) const;
  // Checks the next request against the newest rules, while it waits.
  Status check_rules(Client& client) const;
  // Ends the next `count` requests with these replies.
  void finish(Client& client, std::size_t count, std::string replies);
  // Counts the next request, which has taken that long.
  void account(const Client& client, const Status& status, uint64_t duration_ns);
  std::size_t command_bytes() const { return command_bytes_; }
  const AccessGuard& access_guard() const { return gatekeeper_; }

  // Appends the keys that the client's next requests will read, up to `most` in all.
  static void collect_keys(const Client& client, std::size_t most,
                           std::vector<std::string_view>* keys);

 private:
  Status admit(const Client& client, const Command* command, Arguments arguments) const;
  const Status* write_refusal(const Shard& shard) const;
  void run_on_shards(Client& client, Place place);
  // False if the next request is for another shard.
  bool run_on_shard(Client& client, Place place);
  Step step_on_scanner(Client& client, Venue& venue);
  Step execute(Client& client, Venue& venue, const Command& command, Reply* reply);
  Status attempt(Client& client, Venue& venue, CommandFlags flags, Reply* reply,
                 Obstacle* obstacle);
  void account(const Client& client, Venue& venue, const Status& status);
  void reply_error(const Client& client, const Status& status, Reply* reply);

  ServerState& state_;
  PubSub& pubsub_;
  RequestHooks& hooks_;
  Gatekeeper gatekeeper_;
  // For the reply of one command, and for its other memory.
  const std::size_t command_bytes_;
  Mutex large_command_mutex_;  // held by the one worker that may use all of them
};

// The TRYAGAIN after which clients go to another node.
Status stop_notice();
// For the status of a command that has had no effect: TRYAGAIN if the shutdown of a cluster's node
// has cancelled it, since another node can run it.
Status retry_if_stopped(const Client& client, Status status);

}  // namespace ashlar::redis
