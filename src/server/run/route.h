// What the server knows of a client's way through a cluster.
#pragma once

#include <memory>
#include <utility>

#include "commands/core/command.h"

namespace ashlar::redis {

// Where a client's requests come from.
enum class Port : unsigned char {
  kClient,
  kGateway,
  kPeer,       // another node
  kForwarded,  // one request of a gateway's client
};

// The Router's own record of a client. The server only tells it of events.
//
// Threads: the client's holder.
class RouterSession {
 public:
  virtual ~RouterSession() = default;

  // Further requests have arrived, and the earlier ones are answered.
  virtual void begin_requests() = 0;
  virtual void end_request() = 0;
  // After RESET.
  virtual void reset() = 0;
  // The request gives up its place in the line for locked keys.
  virtual void end_turn() = 0;
  // Whether the running attempt has met a key of another shard, or a locked one.
  virtual bool must_route_again() const = 0;

  // For a part of a split pipeline, and when that has ended.
  virtual bool may_split() const = 0;
  virtual std::unique_ptr<RouterSession> fork() const = 0;
  virtual void join(const RouterSession& part) = 0;

  // An optimistic run meets the locks only in its batch, and needs the same slots there.
  virtual void begin_optimistic_run() = 0;
  virtual void end_optimistic_run() = 0;
  virtual std::pair<int, int> usable_slots() const = 0;
};

struct Route {
  bool is_gateway() const { return port == Port::kGateway; }
  bool is_peer() const { return port == Port::kPeer; }
  bool is_forwarded() const { return port == Port::kForwarded; }
  // Another node passes its reply on, and counts it.
  bool is_internal() const { return is_peer() || is_forwarded(); }

  Port port = Port::kClient;
  // Router::route() sets these two for each attempt.
  bool is_wrapped = false;                 // it runs through Router::run()
  const Handler* coordinator = nullptr;    // runs at Place::kCoordinator instead of the handler
  std::unique_ptr<RouterSession> session;  // null outside a cluster
};

}  // namespace ashlar::redis
