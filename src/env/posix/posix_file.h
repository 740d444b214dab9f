// Files through file descriptors.
#pragma once

#include <memory>
#include <string>

#include "env/env.h"
#include "env/posix/posix_open.h"

namespace ashlar {

// Env::open_file() of the real world.
Result<std::unique_ptr<File>> open_posix_file(const std::string& path, const FileOptions& options);

// A file that is already open; `name` is for messages.
std::unique_ptr<File> adopt_posix_file(std::string name, Descriptor opened);

}  // namespace ashlar
