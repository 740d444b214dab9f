#include "compaction/incoming.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace ashlar {
namespace {

std::vector<std::size_t> partitions_reached(const Version& version, const TableSummary& table) {
  std::vector<std::size_t> reached;
  for (std::size_t i = 0; i < version.partitions.size(); ++i) {
    if (!table.unbounded && table.largest_key < version.partitions[i]->lower) break;
    if (before_end(table.smallest_key, version.upper_bound(i))) reached.push_back(i);
  }
  return reached;
}

std::optional<double> share_before(const StoredTable& table, std::string_view key) {
  if (table.reader == nullptr || table.summary.entry_count == 0) return std::nullopt;
  const Result<double> share = table.reader->share_before(key);
  return share.ok() ? std::optional(*share) : std::nullopt;
}

void add_table(const Version& version, const StoredTable& table,
               std::map<std::size_t, double>* incoming) {
  const std::vector<std::size_t> reached = partitions_reached(version, table.summary);
  std::size_t left = reached.size();
  double before = 0;
  for (const std::size_t i : reached) {
    const double even = before + (1 - before) / static_cast<double>(left--);
    const double end =
        left == 0 ? 1
                  : std::max(before, share_before(table, version.upper_bound(i)).value_or(even));
    (*incoming)[i] += (end - before) * static_cast<double>(table.summary.file_bytes);
    before = end;
  }
}

}  // namespace

std::map<std::size_t, double> incoming_bytes(const Version& version) {
  std::map<std::size_t, double> incoming;
  for (const auto& run : version.runs) {
    for (const auto& table : run->tables) add_table(version, *table, &incoming);
  }
  return incoming;
}

}  // namespace ashlar
