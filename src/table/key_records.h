// The records of one key as an SSTable's file has them, for tools that show where a key is stored.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/limits.h"
#include "base/try.h"
#include "table/cache/page_cache.h"
#include "table/page_reader.h"
#include "table/table_cursor.h"

namespace ashlar {

// Calls `visit(record, page)` for each of them, newest first, while it returns true. Reads the file
// and leaves the database's caches alone. kCorruption, or errors of File::read.
template <typename Visit>
Status visit_records_of_key(const TableFile& file, std::string_view key, const Visit& visit) {
  constexpr std::size_t kReadBytes = 1;  // the least: one page or group at a time
  if (file.header().data_page_count == 0) return {};
  MemoryBudget budget(std::size_t{64} << 20);
  StreamPageReader data(file, kReadBytes, &budget);
  PageCache cache(&budget, kReadBytes);
  CachedPageReader index(file, cache);
  TableCursor cursor(file, data, index);
  ASHLAR_TRY(cursor.seek(key, kMaximumSequence));
  while (cursor.valid() && cursor.key_is(key) && visit(cursor.record(), cursor.page())) {
    ASHLAR_TRY(cursor.next());
  }
  return {};
}

}  // namespace ashlar
