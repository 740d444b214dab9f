// Invalidates the keys of a gateway's write in its node's client caches, before the reply
// [TRACK-4].
#pragma once

#include <memory>

#include "cluster/front/cluster_view.h"
#include "cluster/span/span_job.h"

namespace ashlar::cluster {

// Null while no client of this node tracks keys.
std::unique_ptr<CommitObserver> observe_tracked_writes(const ClusterView& view,
                                                       const redis::ClientRecord& writer);

}  // namespace ashlar::cluster
