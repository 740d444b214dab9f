// The parts of a Database, for the layers above the public API.
#pragma once

#include "api/database_parts.h"

namespace ashlar {

struct DatabaseInternals {
  static Engine& engine(const Database& database) { return *database.engine_; }
  static IndexCatalogue& indexes(const Database& database) { return *database.parts_->indexes; }
};

}  // namespace ashlar
