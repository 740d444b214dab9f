// One engine at this moment, as JSON: WAL, memtables, SSTables, flushes and compactions.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "db/engine.h"

namespace ashlar::web {

// MONITORING.md has the format. Its size is bounded: neighbouring partitions are summed until
// at most `most_partitions` items are left. Reads no file. The engine must not be read-only.
std::string engine_picture(const Engine& engine, std::size_t most_partitions);

// Newest first.
std::vector<const Memtable*> memtables_of(const ReadView& view);

}  // namespace ashlar::web
