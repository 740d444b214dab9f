// The actions of the group layer, which has no thread, socket or clock of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string_view>

#include "cluster/link/envelope.h"
#include "replication/channel.h"

namespace ashlar::cluster {

class Replica;

// Work that uses the disk, or answers a proposer. Jobs may run concurrently and in any order.
struct Job {
  enum class Kind : unsigned char { kLogWrite, kLogRead, kApply, kChore, kReply };

  Kind kind = Kind::kChore;
  // The job is expected to end within a few milliseconds.
  bool is_short = false;
  // Runs outside the state machine, on any thread, and is then destroyed.
  std::function<void()> work;
  // An event, which follows `work` unless the node stops first.
  std::function<void()> done;
};

// RaftLoop implements it for a server, and the simulation for tests. No call waits, or calls back
// into the state machine before it returns.
//
// Threads: the state machine's, except for post().
class GroupDriver {
 public:
  virtual ~GroupDriver() = default;

  // Monotonic.
  virtual uint64_t now_ns() = 0;
  // The payload is the parts, joined. False if the packet was dropped; it may also be lost later.
  virtual bool send(NodeId to, replication::Type type,
                    std::initializer_list<std::string_view> parts) = 0;
  virtual void run(Job job) = 0;
  // Queues an event from any thread. Events keep their order. False if the node has stopped.
  virtual bool post(std::function<void()> event) = 0;
  // Copies a checkpoint to the receiver, which calls Host::offer_snapshot(). The transfer ends in
  // Host::snapshot_sent() on this node.
  virtual void send_snapshot(std::shared_ptr<Replica> replica, const Envelope& envelope) = 0;
  // Passes another node's replication::Publication to this node's subscribers.
  virtual void deliver_publication(std::string_view payload) = 0;
};

}  // namespace ashlar::cluster
