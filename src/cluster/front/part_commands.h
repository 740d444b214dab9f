// The layout of ASH.PART's arguments.
#pragma once

#include "commands/core/command.h"

namespace ashlar::cluster {

// The arguments that decide which keys a request uses: those of the command inside an ASH.PART,
// none for ASH.PART READY, and otherwise its own.
redis::Arguments unwrap_part(const redis::Command& command, redis::Arguments arguments);

}  // namespace ashlar::cluster
