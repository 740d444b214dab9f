// Finding the one page of a table on disk that may have a key, without its maplet.
//
// The maplet takes 6.7 bytes for each entry, the fences 8 for each page: of a database much larger
// than memory the fences stay in memory, while most pages of maplets have to be read, too.
#pragma once

#include <cstdint>
#include <string_view>

#include "table/cache/page_cache.h"
#include "table/storage/table_file.h"

namespace ashlar {

// The data page before and behind which there is no version of `key`. 0 if the fences don't tell:
// one of them is like the key, the key lies before the table's, or they can't be read. Blocks where
// the file does not keep them and a page of them is not in the cache.
//
// Threads: any.
uint32_t find_page_by_fences(const TableFile& file, PageCache& cache, std::string_view key);

}  // namespace ashlar
