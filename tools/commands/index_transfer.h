// The indexes of an export or an import.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/commands/arguments.h"
#include "tools/commands/session.h"

namespace ashlar::tools {

// With --with-indexes, returns the indexes that can cover a key with --prefix. Otherwise it names
// them on standard error.
Result<std::vector<IndexInfo>> indexes_to_export(Session& session, const Arguments& arguments);

// Builds the indexes under --prefix, unless --check is given. Names each one that the database
// refuses, and returns their number. Fails if the database cannot be opened, or at Control-C.
Result<uint64_t> import_indexes(Session& session, const Arguments& arguments,
                                std::vector<IndexInfo> indexes);

}  // namespace ashlar::tools
