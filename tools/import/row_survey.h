// Finds the rows of a table that are not data: totals, and rows that are cut off or broken.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/csv_columns.h"

namespace ashlar::tools {

// Some rows show what they are only at the end of the table, so the first pass calls add() and
// finish(), and the second asks problem().
//
// Threads: one.
class RowSurvey {
 public:
  // `width` is the number of cells in a complete row.
  explicit RowSurvey(std::size_t width) : width_(width) {}

  // Takes a row that has a cell with a value, and gives it to `columns` unless it is no data.
  void add(const CsvRow& row, CsvColumns* columns);
  void finish(const CsvColumns& columns);

  // A line with a problem; 0 if there is none.
  uint64_t bad_line() const;
  // Empty if the row is data.
  std::string_view problem(uint64_t line) const;

 private:
  // The first or the last row.
  struct EdgeRow {
    uint64_t line = 0;
    std::size_t cells = 0;
    std::string label;
    bool is_ordinary = false;
  };

  const std::size_t width_;
  std::vector<uint64_t> total_lines_;  // ascending
  uint64_t cut_line_ = 0;
  uint64_t broken_line_ = 0;
  uint64_t rows_ = 0;
  uint64_t short_rows_ = 0;
  uint64_t broken_rows_ = 0;  // pairs of short rows that together have the cells of one
  bool has_gaps_ = false;     // in the first column
  bool has_sums_ = false;     // in the last row
  bool is_average_ = false;   // the last row, by its label and its gaps
  EdgeRow first_;
  EdgeRow last_;
};

}  // namespace ashlar::tools
