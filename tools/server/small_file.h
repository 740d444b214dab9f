// Reads the configuration file and the password file.
#pragma once

#include <cstddef>
#include <string>

#include "ashlar/result.h"

namespace ashlar::redis {

// kInvalidArgument if it cannot be read, or has more than `limit_bytes`.
Result<std::string> read_small_file(const std::string& path, std::size_t limit_bytes);

}  // namespace ashlar::redis
