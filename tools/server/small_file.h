// Reads the configuration file and the password file.
#pragma once

#include <cstddef>
#include <string>

#include "ashlar/result.h"

namespace ashlar::redis {

// kInvalidArgument if it cannot be read, or has more than `limit_bytes`. A pipe is read only
// once, and later calls return the same content.
//
// Threads: one at a time.
Result<std::string> read_small_file(const std::string& path, std::size_t limit_bytes);

}  // namespace ashlar::redis
