// How a replica reaches the part of the server that runs clients' commands on its shard.
#pragma once

#include <cstdint>
#include <memory>

#include "cluster/model/slots.h"
#include "db/write/commit.h"
#include "server/run/database_swap.h"

namespace ashlar::cluster {

// A server has a writer and a sweeper behind it. The simulation has neither.
//
// Threads: any.
class ShardService {
 public:
  virtual ~ShardService() = default;

  // Calls Shard::open().
  virtual void open(std::unique_ptr<Database> database) = 0;
  // As redis::swap_database().
  virtual Status swap(const redis::SwapRequest& request) = 0;
  // Sends the clients elsewhere, and calls Shard::close().
  virtual void close() = 0;
  // The replica has stopped serving. Does not wait.
  virtual void redirect_clients() = 0;
  // Parked clients look at the shard again. Does not wait.
  virtual void wake_clients() = 0;
  // A commit of the time `time_ms` has become visible, after which the shard has these slots.
  virtual void note_applied(const Commit& /*commit*/, uint64_t /*time_ms*/, SlotRange /*slots*/) {}
  // Starts a batch for the shard's BatchPartner. Does not wait.
  virtual void wake_writer() = 0;
};

}  // namespace ashlar::cluster
