// The ring on file systems where a mapping is unsafe or impossible.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "env/env.h"

namespace ashlar {

// Maps the ring file at `path`. Where Env::map_file() answers kUnsupported, returns a stand-in: a
// zeroed buffer whose store() writes to the file, so that a full disk is an error and not a signal.
Result<std::unique_ptr<MappedFile>> map_or_buffer_ring(Env& env, const std::string& path,
                                                       std::size_t bytes);

// Calls store() for the log positions [from, to), which may wrap around the end of the ring.
Status store_ring_range(MappedFile& ring, uint64_t from, uint64_t to);

}  // namespace ashlar
