// The file SERVER in a server's folder, from which `ashlar` learns where to send its writes.
#pragma once

#include "server/state/settings.h"

namespace ashlar::redis {

// It is only a hint, so failures are ignored. Nothing is written on a simulated disk.
void write_url_file(const Settings& settings);
void remove_url_file(const Settings& settings);

}  // namespace ashlar::redis
