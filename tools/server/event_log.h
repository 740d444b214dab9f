// Writes the server's log to standard error.
#pragma once

#include "server/state/log.h"

namespace ashlar::redis {

enum class LogFormat : unsigned char { kText, kJson };

// Each event is one line of printable ASCII. Values are quoted and cut to a few KiB, and their
// other bytes are written as \xNN. Events below `level` are dropped. Unless the log `may_block`,
// it keeps up to 1 MiB of lines while standard error takes none, and drops the rest.
Log make_event_log(LogFormat format, LogLevel level, bool may_block);

}  // namespace ashlar::redis
