// Builds an index while the user watches, for `index create` and `import`.
#pragma once

#include <optional>
#include <string_view>

#include "ashlar/database.h"
#include "tools/query/query_grammar.h"

namespace ashlar::tools {

Result<std::optional<IndexInfo>> find_index(Database& db, std::string_view name);

// Waits for the index beside the thread that makes it, shows how far it is, and drops it at
// Control-C, which ends that thread's waiting.
Status watch_building(Database& db, const IndexText& index);

}  // namespace ashlar::tools
