#include "compaction/run_borders.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace ashlar {
namespace {

// A table of less than this share of the wanted size is not ended for the sake of a border.
constexpr uint64_t kLeastShareOfTable = 8;

// The table that has keys on both sides of the border, or null.
const StoredTable* table_across(const Run& run, std::string_view border) {
  const auto found =
      std::partition_point(run.tables.begin(), run.tables.end(),
                           [&](const auto& table) { return table->summary.largest_key < border; });
  const bool across = found != run.tables.end() && (*found)->summary.smallest_key < border;
  return across ? found->get() : nullptr;
}

// Behind `last`, up to `first`, which are neighbours in one of the runs: where no other has a table
// across, if there is such a key.
std::string_view border_between(const Version& version,
                                const std::vector<std::shared_ptr<const Run>>& runs,
                                std::string_view last, std::string_view first) {
  if (!version.partitions.empty()) {
    return version.partitions[version.partition_of(first)]->lower;
  }
  // Each run's first key behind a border is another one.
  std::string_view border = first;
  for (const auto& run : runs) {
    const StoredTable* const across = table_across(*run, border);
    if (across != nullptr && across->summary.smallest_key > last) {
      border = across->summary.smallest_key;
    }
  }
  return border;
}

}  // namespace

RunBorders::RunBorders(std::shared_ptr<const Version> version, uint64_t wanted_bytes)
    : version_(std::move(version)), wanted_bytes_(wanted_bytes) {
  // Those of one table were too small to be cut.
  std::vector<std::shared_ptr<const Run>> cut;
  for (const auto& run : version_->runs) {
    if (run->tables.size() > 1) cut.push_back(run);
  }
  if (!cut.empty()) borders_ = common_borders(*version_, cut);
}

bool RunBorders::cuts_before(std::string_view key, uint64_t table_bytes) {
  if (!borders_.empty()) {
    const std::size_t before = next_;
    while (next_ < borders_.size() && compare_keys(key, borders_[next_]) >= 0) ++next_;
    return next_ > before && table_bytes >= wanted_bytes_ / kLeastShareOfTable;
  }
  if (version_->partitions.empty()) return table_bytes >= wanted_bytes_;
  if (table_bytes < wanted_bytes_ / 4 * 3) return false;
  if (!end_) end_ = version_->upper_bound(version_->partition_of(key));
  if (before_end(key, *end_)) return false;
  end_.reset();
  return true;
}

std::vector<std::string> common_borders(const Version& version,
                                        const std::vector<std::shared_ptr<const Run>>& runs) {
  const auto longest = std::max_element(runs.begin(), runs.end(), [](const auto& a, const auto& b) {
    return a->tables.size() < b->tables.size();
  });
  const auto& tables = (*longest)->tables;
  std::vector<std::string> borders;
  for (std::size_t i = 1; i < tables.size(); ++i) {
    const std::string_view last = tables[i - 1]->summary.largest_key;
    const std::string_view border =
        border_between(version, runs, last, tables[i]->summary.smallest_key);
    if (border > last && std::none_of(runs.begin(), runs.end(), [&](const auto& run) {
          return table_across(*run, border) != nullptr;
        })) {
      borders.emplace_back(border);
    }
  }
  return borders;
}

}  // namespace ashlar
