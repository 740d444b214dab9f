// `ashlar-server recover` and `ashlar-server restore`.
#pragma once

#include "cluster/control/recovery.h"
#include "server/state/settings.h"

namespace ashlar::redis {

// Recovers the node in `settings.dir`, and prints the report and the next steps.
Status run_recovery(const Settings& settings, cluster::RecoveryRequest request);
// As cluster::restore_cut() into `settings.dir`, and prints the report and the next step.
Status run_restore(const Settings& settings, std::vector<std::string> folders, uint64_t cut);

}  // namespace ashlar::redis
