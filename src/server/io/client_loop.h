// An event loop on a thread of its own, and the connections that it serves.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <thread>
#include <unordered_map>
#include <vector>

#include "net/listener.h"
#include "server/io/connection.h"
#include "server/io/refusals.h"
#include "server/run/optimistic_workers.h"
#include "server/run/workers.h"

namespace ashlar::redis {

// Threads: any, except where a function says otherwise.
class ClientLoop {
 public:
  // All must outlive the loop's thread.
  struct Parts {
    ServerState& server;
    Executor& executor;
    Parking& parking;
    Workers& readers;
    Workers& scanners;
    OptimisticWorkers& updaters;
    PubSub& pubsub;
    ClientMemory& memory;
  };

  ClientLoop(const Parts& parts, std::size_t number);
  // No other thread may hold one of its clients any more.
  ~ClientLoop();

  net::EventLoop& events() { return events_; }
  void start();

  // The connection counts at once, and is served soon.
  void adopt(net::Accepted accepted, uint64_t client_id, Port port);
  // Sends a client that this loop holds to its destination. On this loop only.
  void dispatch(const ClientPointer& client);
  Refuser& refuser() { return refuser_; }
  // Ends the subscriptions of a client, if the caller is this loop and the client is its.
  void unsubscribe(uint64_t client_id);

  // Asks each connection to close after its pending replies.
  void stop_connections();
  std::size_t connection_count() const { return connection_count_; }
  // Ends the thread.
  void join();

 private:
  std::shared_ptr<Connection> find(uint64_t client_id) const;
  std::vector<std::shared_ptr<Connection>> all() const;
  void submit_writes();
  void read_mail();
  void tick();

  const Parts parts_;
  const std::size_t number_;
  net::EventLoop events_;
  Refuser refuser_{&events_, parts_.server.tls.get()};
  Mailbox mailbox_;
  const ConnectionContext context_;
  std::atomic<std::size_t> connection_count_{0};

  // The loop's own.
  std::unordered_map<uint64_t, std::shared_ptr<Connection>> connections_;
  // Gathered during one round of events, so that they share a batch.
  std::vector<ClientPointer> writes_;
  std::vector<Notice> notices_;
  bool is_stopping_ = false;

  std::thread thread_;
};

}  // namespace ashlar::redis
