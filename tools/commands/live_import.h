// `import URL` with --follow or --verify. docs/guides/MIGRATION.md describes them.
#pragma once

#include "tools/commands/arguments.h"
#include "tools/commands/session.h"

namespace ashlar::tools {

bool is_live_import(const Arguments& arguments);

// Unlike other commands, it accepts a Redis as the session's server.
Outcome import_live(Session& session, const Arguments& arguments);

}  // namespace ashlar::tools
