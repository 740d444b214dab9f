// Writes the server's log to standard error.
#pragma once

#include "server/state/log.h"

namespace ashlar::redis {

enum class LogFormat : unsigned char { kText, kJson };

// Each event is one line of printable ASCII. Values are quoted and cut to a few KiB, and their
// other bytes are written as \xNN. Events below `level` are dropped.
Log make_event_log(LogFormat format, LogLevel level);

}  // namespace ashlar::redis
