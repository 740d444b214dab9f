// Clients that look a room up in an index, and book it if it is free.
#pragma once

#include "cluster_sim/process.h"

namespace ashlar::cluster_sim {

Status create_booking_index(Database& shard);

// Until `end`, three clients at a time book or free a room, after pauses of up to `pause`. The run
// fails if a query sees a room booked twice [QUERY-1] [LOCK-4].
void book_rooms(Cluster& cluster, uint64_t end, uint64_t pause);

}  // namespace ashlar::cluster_sim
