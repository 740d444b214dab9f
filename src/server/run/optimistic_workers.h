// Threads for writes that would hold up the writer.
#pragma once

#include "env/worker_pool.h"
#include "server/run/optimistic_run.h"

namespace ashlar::redis {

class Parking;

// A write starts with a share of the memory, beside others. One that needs more runs as the only
// long write of its shard. After a conflict it runs behind a WriteFence. A thread stays with its
// run until the batch has ended, which bounds the memory of all runs.
//
// The destructor finishes the clients that it has.
//
// Threads: any.
class OptimisticWorkers {
 public:
  OptimisticWorkers(ServerState* server, Parking* parking);

  // The client goes on to its writer, or comes back through its mailbox.
  void submit(ClientPointer client);

 private:
  void submit_long(const ClientPointer& client);
  void serve(const ClientPointer& client, bool is_shared);
  void validate_commit(const ClientPointer& client);
  void run(const ClientPointer& client, bool is_shared, bool has_fence);

  ServerState& server_;
  Parking& parking_;
  WorkerPool long_pool_;
  WorkerPool short_pool_;
};

}  // namespace ashlar::redis
