// The Watch::key that a WatchTable hands out.
#pragma once

#include <string>

#include "commands/core/watch_table.h"

namespace ashlar::redis {

struct LocalWatch : WatchedKey {
  std::string stored_key;  // never changes, so any thread may read it
};

}  // namespace ashlar::redis
