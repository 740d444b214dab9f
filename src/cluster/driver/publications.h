// Carries published messages and keyspace events between the nodes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "cluster/group/node_context.h"
#include "server/run/pubsub.h"

namespace ashlar::cluster {

// As in Redis, a subscriber of the cluster port gets only its node's keyspace events. A gateway's
// gets those of all nodes: its node asks for their classes with an event that has no name.
//
// Threads: the state machine's, except for forward() and the marks.
class Publications {
 public:
  // `send` passes a replication::Publication to all other nodes, from any thread.
  Publications(const NodeContext& context, std::function<void(std::string)> send)
      : context_(context), send_(std::move(send)) {}

  void forward(const redis::Message& message) const;
  // A node that has the mark has delivered all that its sender had published before.
  void send_mark(std::string_view mark) const;
  bool has_mark(std::string_view mark) const;
  void deliver(std::string_view payload);
  // Call it regularly, and after the node's setting has changed.
  void renew_requests(uint64_t now_ns);

 private:
  void report_requested_events();

  const NodeContext& context_;
  const std::function<void(std::string)> send_;
  redis::EventClasses own_request_ = 0;
  uint64_t renewal_ns_ = 0;
  uint64_t renewals_ = 0;
  // By the other nodes, in this period and the one before it.
  redis::EventClasses requested_ = 0;
  redis::EventClasses requested_before_ = 0;
  mutable Mutex mutex_;
  std::deque<std::string> marks_ ASHLAR_GUARDED_BY(mutex_);  // the newest first
};

}  // namespace ashlar::cluster
