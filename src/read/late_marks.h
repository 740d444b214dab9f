// Marks what deletions hide in tables that came behind them; see table/dead_marks.h.
//
// Whoever deletes marks what he hides in the tables that are there (read/dead_marker.h). Flushes
// and merges that are under way meanwhile write it anew, without the mark, and tables that are not
// in memory have none. So a table that comes is shown the deletions that are newer than it: those
// of the memtables, and those of newer runs. Its own tombstones are marked, too, if they are many.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "memtable/memtable.h"
#include "version/version.h"

namespace ashlar {

// Does so for each table of the version that lacks marks (Table::begin_marking()). `memtables`,
// newest first, are those of a view that has the version; each is let go once its deletions are
// marked, which takes some 0.1 us for each, and half a microsecond where a table has the key. Ends
// early when `stop` is set, or memory runs out: then some marks are missing. Any thread.
void mark_late(const Version& version, std::vector<std::shared_ptr<const Memtable>> memtables,
               const std::atomic<bool>& stop) noexcept;

}  // namespace ashlar
