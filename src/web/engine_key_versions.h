// Where the versions of one key are stored in a running engine.
#pragma once

#include <string_view>

#include "base/json_object.h"
#include "db/engine.h"

namespace ashlar::web {

// Adds the members of ASH.LOCATE that concern the engine (MONITORING.md). Reads a few pages of
// each SSTable that may have the key: kCorruption, or errors of File::read. Without
// `shows_old_values`, only a value that a read would return is shown.
Status add_key_versions(const Engine& engine, std::string_view stored_key, bool shows_old_values,
                        JsonObject* json);

}  // namespace ashlar::web
