// Deleting all keys of a database. Only deletions are written, and none if it is empty. Indexes
// lose their entries and keep their definitions.
#pragma once

#include "types/store.h"

namespace ashlar::redis {

// The members of large collections are left to the sweeper.
Status flush_database(Store& store, int database);
// The same for the names in [from, to). An empty `to` means no end.
Status flush_names(Store& store, int database, std::string_view from, std::string_view to);
Status flush_all_databases(Store& store);

}  // namespace ashlar::redis
