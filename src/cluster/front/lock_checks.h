// How a command of one shard gives way to the locks of transactions across shards [LOCK-1].
#pragma once

#include "cluster/front/client_route.h"
#include "server/run/executor.h"

namespace ashlar::cluster {

// Besides what the request's ClientRoute::Findings name.
struct SlotUse {
  int slot = -1;
  bool covers_shard = false;
  bool writes = false;
  bool has_all = false;                 // as in ClientRoute::Running
  const redis::CommandTable& commands;  // for the command inside an ASH.PART
};

// False if the client has to go to its destination first, to wait or to take a newer snapshot.
// TRYAGAIN after its lock timeout.
Result<bool> pass_locks(redis::Client& client, const redis::Venue& venue, LockTable& locks,
                        const SlotUse& use);
// The same for a command of an open transaction; only its commit `writes`. The transaction's slot
// passes when it takes its snapshot and when it commits. Beside an old branch's prefix, each
// command of a DEFERRED transaction passes with its own keys instead, and gets TXCONFLICT if the
// snapshot may lack a branch's writes.
Result<bool> pass_locks_in_transaction(redis::Client& client, const redis::Venue& venue,
                                       LockTable& locks, const SlotUse& use);
// The keys that a client of any port but the gateway's watches.
void add_local_watches(const redis::Client& client, LockSet* locks);
// For what a command inside an EXEC or a script adds. Fails if the request is interrupted.
Status check_nested_locks(redis::Client& client, LockSet added);

}  // namespace ashlar::cluster
