// The memory limit of one command and of its reply.
#pragma once

#include <cstddef>

#include "server/state/settings.h"

namespace ashlar::redis {

// A first attempt gets only a part of it.
inline std::size_t most_command_bytes(const Settings& settings) {
  return settings.client_memory.value_or(0) / 2;
}

}  // namespace ashlar::redis
