// How much memory the process may use, and how much of it nobody needs.
#pragma once

#include <cstdint>

#include "env/posix/control_groups.h"

namespace ashlar {

// Bytes that the process may use: of the system, or less where it is in control groups whose memory
// is limited, or where less is left of its addresses (RLIMIT_AS) than that, behind what is mapped
// and what the threads of a database take. 0 if it can't be known. Otherwise as below.
uint64_t process_memory(const SystemFolders& folders) noexcept;

// Bytes that no process needs, those that the cache of files has already among them: of the system,
// or less where the process is in control groups whose memory is limited. 0 if it can't be known.
// Reads some small files, which takes tens of microseconds. Never throws.
uint64_t spare_memory(const SystemFolders& folders) noexcept;

// The same without what the cache of files has: more than that it gets only by forgetting.
uint64_t unused_memory(const SystemFolders& folders) noexcept;

}  // namespace ashlar
