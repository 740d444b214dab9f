// The Backend of a database that this process has open.
#pragma once

#include <memory>

#include "tools/io/backend.h"

namespace ashlar::tools {

// The database must outlive it.
std::unique_ptr<Backend> make_folder_backend(Database& db);

}  // namespace ashlar::tools
