// Checking everything that can be checked about a table.
#pragma once

#include <functional>
#include <string>

#include "ashlar/status.h"
#include "base/memory_budget.h"
#include "table/format/table_summary.h"
#include "table/storage/table_file.h"

namespace ashlar {

// Reads every byte of the file, and compares the checksum of the whole with that in the summary;
// kCorruption if it is another one.
Status check_table_bytes(const TableFile& file, const TableSummary& summary, MemoryBudget* budget);

// Reads every byte of the file: checksums of pages, groups and the whole, structure and order of
// leaves, fences, the maplet (every key is found at its place, and nothing else is there), range
// tombstones, counts and the summary. Calls `problem`, if not empty, for each finding with file and
// offset. Returns the first finding, or what kept it from going on. Takes about an eighth of the
// table, and a megabyte, from the budget.
Status verify_table(const TableFile& file, const TableSummary& summary, MemoryBudget* budget,
                    const std::function<void(std::string)>& problem);

// Whether all of the file verifies, and still is not what the summary was made of: a table of a
// copy of the database, say, that was written on separately. False where anything is damaged or
// can't be read, as nothing can be said then. Memory as for verify_table().
bool is_another_table(const TableFile& file, const TableSummary& summary, MemoryBudget* budget);

}  // namespace ashlar
