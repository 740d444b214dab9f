// Whether there is a database in a folder, or one may be made there.
#pragma once

#include <string>

#include "env/env.h"

namespace ashlar {

// True if there is a database, whatever state it is in. False if there is nothing in the folder but
// what a crash while a database was being made may leave, incidental entries
// (env/incidental_entries.h) and empty files with numbered names. Another process may write there.
//   kCorruption       a database was here: files of it, or commits in its log, are left.
//   kInvalidArgument  there are files of somebody else's.
Result<bool> find_database(Env& env, const std::string& path);

// Removes what an unfinished creation left in a folder without a database, but for the lock, which
// the caller holds. Errors of find_database().
Status clear_free_folder(Env& env, const std::string& path);

}  // namespace ashlar
