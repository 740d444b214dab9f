// Copies of whole files, checksums included.
#pragma once

#include <cstdint>
#include <string>

#include "env/env.h"

namespace ashlar {

// The bytes of a file and their crc32c, not seeded.
struct FileDigest {
  uint64_t bytes = 0;
  uint32_t checksum = 0;
  friend bool operator==(const FileDigest&, const FileDigest&) = default;
};
Result<FileDigest> digest_file(Env& env, const std::string& path);
// Copies a file to a name that must be free; on return the copy is on stable storage but for its
// name in its folder. Removes what it made if it fails.
Result<FileDigest> copy_file(Env& env, const std::string& from, const std::string& to);
// The same of a file that is open, and may have lost its name.
Result<FileDigest> copy_file(Env& env, const File& from, const std::string& to);

}  // namespace ashlar
