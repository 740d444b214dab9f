// A client's session, requests and replies, which travel together from thread to thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/core/call.h"
#include "commands/core/session.h"
#include "env/read_buffer.h"
#include "server/run/route.h"
#include "server/state/client_registry.h"
#include "server/state/shard.h"

namespace ashlar::net {
class Socket;
}

namespace ashlar::redis {

class Mailbox;
class OptimisticRun;

// Where requests run.
enum class Place : unsigned char {
  kLoop,         // the client's event loop: no disk reads, little work
  kReader,       // a worker that may read the disk, for a limited time
  kScanner,      // a worker for commands of any length
  kLoopWriter,   // a small batch that runs inline (server/run/writer.h); limited like kLoop
  kWriter,       // the writer, on a thread that may block
  kCoordinator,  // a worker that may wait for other nodes
  kFetching,     // nowhere, until the misses in its ReadBuffer are read
  kOptimistic,   // a worker that runs a write ahead of its batch (server/run/optimistic_run.h)
  kConfirming,   // nowhere, until its shard's leadership is confirmed
  kParked,       // nowhere, until its Suspension ends
  kGateway,      // with the Router, which runs it on other nodes or across shards
};

struct Request {
  const Command* command = nullptr;  // null: unknown
  uint32_t first_argument = 0;
  uint32_t argument_count = 0;
  std::size_t reply_bytes = 0;  // once it is answered
};

// A handler that sets `is_over` replies nothing, and runs again once that returns true or the
// deadline has passed. The other fields last until the request is answered.
struct Suspension {
  // Sets the deadline in the request's first run; a timeout of 0 means none.
  void begin(uint64_t timeout_ms) {
    if (std::exchange(has_begun, true) || timeout_ms == 0) return;
    deadline_ns = steady_ns() + std::min<uint64_t>(timeout_ms, UINT64_MAX >> 22) * 1'000'000;
  }
  bool has_timed_out() const { return steady_ns() >= deadline_ns; }

  std::function<bool()> is_over;  // called on another thread, without a lease
  uint64_t deadline_ns = UINT64_MAX;
  uint64_t wake_ns = UINT64_MAX;  // ends this one wait early
  bool has_begun = false;
  std::string memo;
};

// What has been tried for a request that needs the disk or is long (server/run/read_misses.h).
struct Retries {
  uint64_t begun_ns = 0;  // of its first miss
  unsigned char fetches = 0;
  unsigned char detours = 0;  // from the writer to a worker
  bool may_hold_writer = false;
};

// The requests whose pages a client's ReadBuffer has.
struct ProbedRequests {
  std::size_t unsettled = 0;  // the first that may need more
  std::size_t end = 0;
};

// Gives a run back to its worker.
struct ReleaseRun {
  void operator()(OptimisticRun* run) const;
};
using LentRun = std::unique_ptr<OptimisticRun, ReleaseRun>;

enum SubscriptionKind : unsigned char { kChannel, kPattern, kShardChannel, kSubscriptionKinds };

// [SRV-1] One thread at a time holds a client, so its requests run in order and its replies cannot
//         be crossed. Only the holder touches it, except where a field says otherwise.
struct Client : Session, std::enable_shared_from_this<Client> {
  bool has_request() const { return next_request < requests.size(); }
  const Request& request() const { return requests[next_request]; }
  Arguments arguments_of(const Request& of) const {
    return Arguments(arguments).subspan(of.first_argument, of.argument_count);
  }
  void drop_reads() {
    reads.clear();
    probed = {};
    if (destination == Place::kFetching) destination = Place::kLoop;
  }

  // The writer finishes the requests that it is given even if their connection ends. That must not
  // depend on whether they need the disk.
  bool must_finish_requests() const {
    return has_deferred_write && has_request() && !is_closing && request().command != nullptr &&
           !request().command->has(kLoopThread | kAfterBatch);
  }

  // Constant.
  std::shared_ptr<ClientRecord> record;
  Mailbox* home = nullptr;
  bool is_part = false;  // it has one shard's requests of a split pipeline

  // The arguments are views of the connection's input buffer, which stays as it is until the last
  // request has run.
  std::vector<std::string_view> arguments;
  std::vector<Request> requests;
  std::size_t next_request = 0;
  // As of this Users::version(). Null: not logged in.
  std::shared_ptr<const User> user;
  uint64_t users_version = 0;
  bool has_failed_login = false;
  // Where the next request has to go.
  std::shared_ptr<Shard> shard;
  Place destination = Place::kLoop;
  // The next write was undone because its share of the memory was too small.
  bool needs_all_memory = false;
  std::string output;
  std::string monitor_lines;  // of the commands inside the running request
  ReadBuffer reads;
  ProbedRequests probed;
  Retries retries;
  // One of the present requests is a write that had to wait outside the writer.
  bool has_deferred_write = false;
  LentRun optimistic_run;  // of the next request, on its way to the writer's batch

  uint64_t batch_number = 0;  // of the last batch that it took part in
  // ASH.COMMIT leaves its transaction here for the batch, which gives it back if it is undone.
  std::unique_ptr<OpenTransaction> committing;

  // Another thread has a duplicate of its socket, so closing must not shut that down.
  bool is_handed_over = false;
  // For WAIT: a commit at or after its last write.
  uint64_t written_sequence = 0;
  Suspension suspension;
  Route route;

  // Of a blocking command.
  Wait wait;
  uint64_t wait_ticket = 0;       // its place in line; 0 before it first waits
  uint64_t wait_deadline_ns = 0;  // 0: none
  bool is_waiting = false;

  // The event loop's alone, also while another thread holds the client.
  std::array<std::set<std::string, std::less<>>, kSubscriptionKinds> subscriptions;
  std::size_t subscription_bytes = 0;
  const net::Socket* socket = nullptr;

  // Set by the event loop at any time.
  std::atomic<bool> has_hung_up{false};   // it sends no more, so it must not wait
  std::atomic<bool> is_cancelled{false};  // its reads are of no use any more
};

using ClientPointer = std::shared_ptr<Client>;

// Every session in a server is a client's.
inline Client& client_of(const Call& call) {
  return static_cast<Client&>(call.session);
}

// Whether a handler may use its client's Suspension: not inside EXEC, a script or ASH.BEGIN.
inline bool may_suspend(const Call& call) {
  const Client& client = client_of(call);
  return client.request().command == &call.command && client.transaction == nullptr;
}

}  // namespace ashlar::redis
