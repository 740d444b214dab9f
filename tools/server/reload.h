// What SIGHUP does.
#pragma once

#include "server/server.h"
#include "tools/server/configuration.h"

namespace ashlar::redis {

// Applies what can change while the server runs: certificates, users, passwords, and the tunables
// whose configured value differs between `*current` and `next`, which becomes `*current`. Logs the
// other settings that differ from `started`. After a failure nothing has changed.
Status reload_configuration(Server& server, const Configuration& started, Configuration next,
                            Configuration* current);

}  // namespace ashlar::redis
