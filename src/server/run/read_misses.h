// Where a request goes when it needs the disk
// (docs/internals/decisions/0079-a-miss-sets-its-client-aside.md).
//
// It is undone, its pages are fetched together with those of the client's next requests, and it
// runs again. One that keeps missing goes to a worker. A write that a worker cannot finish either
// may hold up the writer, so every request ends.
#pragma once

#include "server/run/executor.h"

namespace ashlar::redis {

inline constexpr unsigned kMaximumFetches = 16;

// Sets the destination kFetching, unless there is nothing to fetch or that was tried too often.
bool try_fetch(Client& client);
// For a request that has left the writer for a worker. False if it must hold the writer instead.
bool try_detour(Client& client);
void note_write_miss(Shard& shard);

// Probes the client's requests from `first` on. The caller has a lease of the venue's shard.
void probe_requests(ServerState& server, Client& client, Venue& venue, std::size_t first);
// For a client on its way to the writer, while writes miss. A miss that is found here saves it the
// wait for a commit.
void probe_before_batch(ServerState& server, Client& client);

}  // namespace ashlar::redis
