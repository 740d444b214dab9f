// One pass over the data rows of a table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tools/import/csv_layout.h"
#include "tools/import/csv_parser.h"

namespace ashlar::tools {

// The number of cells up to the last one that is not empty.
template <typename Cell>
std::size_t filled_width(const std::vector<Cell>& cells) {
  std::size_t width = cells.size();
  while (width > 0 && cells[width - 1].empty()) --width;
  return width;
}

// Skips the header, the lines above it, and empty rows.
//
// Ownership: the constructor's arguments must outlive it. Threads: one.
class DataRows {
 public:
  DataRows(TextInput& input, const CsvLayout& layout, Quoting quoting);

  // False at the end. kTooLarge if a row has more than 64 MiB.
  Result<bool> next(CsvRow* row);
  // Whether the last row has only its first cell, like all rows since an empty one.
  bool is_below_gap() const { return is_below_gap_; }
  // About the quotes so far that may not be meant as a pair.
  std::vector<std::string> warnings() const;

 private:
  Result<bool> next_row(CsvRow* row);
  // For a row of several lines. Returns whether its first line is a row by itself.
  bool check_stray_quote(const CsvRow& row);

  TextInput& input_;
  const CsvLayout& layout_;
  const bool doubts_quotes_;
  CsvParser parser_;
  bool is_below_gap_ = false;
  // The first doubtful quote that was read as text, and the first that was not.
  uint64_t split_line_ = 0;
  uint64_t joined_line_ = 0;
};

}  // namespace ashlar::tools
