#include "read/entry_estimate.h"

#include "base/try.h"

namespace ashlar {

Result<uint64_t> estimate_entries_in(const ReadView& view, std::string_view from,
                                     std::string_view to) {
  uint64_t entries = view.active->estimate_keys(from, to);
  for (const auto& memtable : view.immutables) entries += memtable->estimate_keys(from, to);
  for (const auto& table : view.version->all_tables()) {
    const TableSummary& summary = table->summary;
    if (!before_end(summary.smallest_key, to) || summary.largest_key < from) continue;
    ASHLAR_TRY_ASSIGN(const uint64_t some, table->reader->estimate_entries(from, to));
    entries += some;
  }
  return entries;
}

}  // namespace ashlar
