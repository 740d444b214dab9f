// `import URL` with --follow or --verify. docs/guides/MIGRATION.md describes them.
#pragma once

#include "tools/commands/arguments.h"
#include "tools/commands/session.h"
#include "tools/migrate/redis_import.h"

namespace ashlar::tools {

bool is_live_import(const Arguments& arguments);

// For --check without --follow: a note or a warning that says whether the source can be followed.
void note_whether_followable(const migrate::RedisSource::Options& options, const Output& out);

// Unlike other commands, it accepts a Redis as the session's server. With --check it only fails as
// the start of --follow would.
Outcome import_live(Session& session, const Arguments& arguments);

}  // namespace ashlar::tools
