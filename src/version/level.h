// Disjoint tables: a run, or what stands side by side in the partitions.
#pragma once

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "version/borders.h"
#include "version/stored_file.h"

namespace ashlar {

// Ownership: whoever holds the tables must outlive it.
// Threads:   any; never changes.
class Level {
 public:
  // In the order of their keys.
  explicit Level(std::vector<const StoredTable*> tables);

  const std::vector<const StoredTable*>& tables() const { return tables_; }
  // Of what is in the tables.
  SequenceNumber largest_sequence() const { return largest_sequence_; }
  // Index of the only table that may hold the key; there must be one.
  std::size_t table_of(std::string_view key) const {
    return borders_.passed_by(key, [&](std::size_t i) -> std::string_view {
      return tables_[i + 1]->summary.smallest_key;
    });
  }
  std::size_t border_bytes() const { return borders_.memory_bytes(); }

 private:
  std::vector<const StoredTable*> tables_;
  SequenceNumber largest_sequence_ = 0;
  Borders borders_;  // the smallest keys of all but the first
};

}  // namespace ashlar
