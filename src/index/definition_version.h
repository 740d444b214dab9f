// Which definition version an index needs.
#pragma once

#include <cstdint>
#include <vector>

#include "document/json_path.h"
#include "filter/filter_node.h"

namespace ashlar {

// Versions 1 and 2 give different entries to some documents if a field has a position (items[0],
// sales.2023) or the filter has a condition whose meaning differs. Such an index needs version 2:
// its version 1 entries are rebuilt, and a release that knows only version 1 must not maintain it.
// Every other index keeps version 1.
int64_t needed_definition_version(const std::vector<SingularPath>& fields,
                                  const FilterNode& filter);

}  // namespace ashlar
