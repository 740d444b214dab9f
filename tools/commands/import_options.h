// The options of the command `import`.
#pragma once

#include <vector>

#include "tools/commands/arguments.h"
#include "tools/import/source_options.h"
#include "tools/migrate/redis_import.h"

namespace ashlar::tools {

std::vector<CommandOption> import_options();

// kInvalidArgument for a wrong value, or for options that exclude each other.
Result<SourceOptions> read_source_options(const Arguments& arguments);
// For a URL in place of the file. The callbacks are left empty.
Result<migrate::RedisSource::Options> read_redis_options(const Arguments& arguments);

}  // namespace ashlar::tools
