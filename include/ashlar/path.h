// Recognises a URL or a server's address that was given where Ashlar needs a folder.
#pragma once

#include "ashlar/arguments.h"
#include "ashlar/options.h"
#include "ashlar/status.h"

#pragma GCC visibility push(default)
namespace ashlar {

// Checks the path of a folder that may have to be created. Database::open() does this itself; call
// it before you make a user's path absolute or create its parent folders.
//
// A folder that already holds files passes, as does a path that starts with "./". `env` is as in
// Options.
//   kInvalidArgument  the path is a URL, or one such as ":memory:", "localhost:6479" or "~/db".
Status check_folder_path(argument_internal::Text path, Env* env = nullptr);

}  // namespace ashlar
#pragma GCC visibility pop
