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

  // False at the end.
  //   kTooLarge         a row has more than 64 MiB.
  //   kInvalidArgument  a quote may be text, or may join lines into one cell.
  Result<bool> next(CsvRow* row);
  // Whether the last row has only its first cell, like all rows since an empty one.
  bool is_below_gap() const { return is_below_gap_; }

 private:
  Result<bool> next_row(CsvRow* row);
  // For a row of several lines. Returns whether its first line is a row by itself.
  Result<bool> check_stray_quote(const CsvRow& row);

  TextInput& input_;
  const CsvLayout& layout_;
  const bool doubts_quotes_;
  CsvParser parser_;
  bool is_below_gap_ = false;
};

}  // namespace ashlar::tools
