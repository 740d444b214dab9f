// Identifies the boot, the mount and the inode through which a folder is accessed.
#pragma once

#include <string>

#include "env/env.h"

namespace ashlar {

// Env::cache_identity() on Linux. `folder` is unknown before Linux 6.8: older kernels reuse mount
// ids, so a device that was unplugged and mounted again could look unchanged.
CacheIdentity posix_cache_identity(const std::string& folder);

}  // namespace ashlar
