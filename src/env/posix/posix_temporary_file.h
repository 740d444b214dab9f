// Unnamed files in the temporary folder.
#pragma once

#include <memory>

#include "env/env.h"

namespace ashlar {

// Env::open_temporary_file() on Linux. Errors name the folder and TMPDIR.
Result<std::unique_ptr<File>> open_posix_temporary_file();

}  // namespace ashlar
