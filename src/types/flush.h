// Deleting all keys of a database. Only deletions are written, and none if it is empty. Indexes
// lose their entries and keep their definitions.
#pragma once

#include "types/store.h"

namespace ashlar::redis {

// The members of large collections are left to the sweeper.
Status flush_database(Store& store, int database);
Status flush_all_databases(Store& store);

}  // namespace ashlar::redis
