// Reserves disk space for a file, as far as its file system allows.
#pragma once

#include <cstdint>
#include <string>

#include "ashlar/status.h"

namespace ashlar {

// File::allocate() for a descriptor that is open for reading and writing. Where the file system
// lacks fallocate(2), as ext3 does, the holes are filled with zeros. No other thread may write to
// the file meanwhile.
Status reserve_disk_space(int descriptor, const std::string& path, uint64_t bytes);

// Whether the file system is known to overwrite reserved blocks without needing more space. False
// wherever copy-on-write is possible, because a snapshot or reflink copy can be made at any time.
bool overwrites_in_place(int descriptor);

// With extents, ext4 keeps 2 % of its blocks, at most 4,096, for its metadata. It counts them as
// free, although not even root can use them.
uint64_t internally_reserved_blocks(const std::string& folder);

}  // namespace ashlar
