// Keeps the program's output away from the files of databases, backups and WAL archives.
#pragma once

#include <filesystem>

#include "ashlar/status.h"

namespace ashlar::tools {

// kInvalidArgument if `target` has a name that a database, backup or WAL archive in its folder
// uses or may come to use, or if it is, by any link, a file of the database in `database`. Symbolic
// links in the last component of `target` must have been resolved for the first of these checks.
Status check_not_database_file(const std::filesystem::path& target,
                               const std::filesystem::path& database);

}  // namespace ashlar::tools
