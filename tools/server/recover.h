// `ashlar-server recover`.
#pragma once

#include "cluster/control/recovery.h"
#include "server/state/settings.h"

namespace ashlar::redis {

// Recovers the node in `settings.dir`, and prints the report and the next steps.
Status run_recovery(const Settings& settings, cluster::RecoveryRequest request);

}  // namespace ashlar::redis
