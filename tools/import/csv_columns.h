// The columns of a table: their names and types, and the document that a row makes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/column_survey.h"
#include "tools/import/csv_layout.h"
#include "tools/import/csv_parser.h"

namespace ashlar::tools {

// How a row's numbers compare with the sums of the columns above them.
struct RowSums {
  std::size_t columns = 0;  // in which the cell is that sum
  uint64_t terms = 0;       // the largest result of ColumnSurvey::add()
};

// survey() sees every row, then choose_types() is called, and then append_document() for each row.
// No row may have more cells than the header, empty ones aside.
//
// Ownership: the constructor's arguments must outlive it. Threads: one.
class CsvColumns {
 public:
  CsvColumns(const CsvLayout& layout, const SourceOptions& options, const OnNote& on_note);

  RowSums survey(const CsvRow& row);
  // Whether all cells surveyed so far in the first column are numbers, or all are dates.
  bool starts_with_values() const {
    return columns_[0].survey.has_only_numbers() || columns_[0].survey.has_only_dates();
  }
  bool may_have_totals() const {
    return std::ranges::any_of(columns_, &ColumnSurvey::may_have_total, &Column::survey);
  }

  // Tells the user of each choice. `key_columns` is empty if the rows are numbered.
  //   kInvalidArgument  a column's type is unclear, or --text or --numeric names no column.
  Status choose_types(const TextInput& input, const std::vector<std::size_t>& key_columns);

  // False if a cell does not have its column's type, so that the file must have changed.
  bool append_document(const CsvRow& row, std::string* out) const;
  // The cell as a part of a key: 1 for the number 1.0, and 2025-01-31 for the date 31.01.2025.
  std::string key_text(std::string_view cell, std::size_t column) const;
  bool is_text(std::size_t column) const {
    return columns_[column].type.kind == ColumnType::Kind::kText;
  }
  // The cell without the apostrophe that export puts before a formula, and without the
  // ObjectId(…) that mongoexport puts around an id.
  std::string_view text_of(std::string_view cell) const;
  bool is_null(std::string_view cell) const;

 private:
  struct Column {
    std::string name;
    std::string member;  // the name as JSON, with its colon; empty if the column is left out
    ColumnSurvey survey;
    ColumnType type;
  };

  void choose_names();
  void restore_key_field();
  bool is_null(const CsvRow& row, std::size_t at) const;
  void report_types() const;
  void report_markers() const;
  bool append_cell(std::string_view cell, const ColumnType& type, std::string* out) const;
  void append_typed_cell(std::string_view cell, bool is_quoted, std::string* out) const;

  const CsvLayout& layout_;
  const SourceOptions& options_;
  const OnNote& on_note_;
  std::vector<Column> columns_;
  uint64_t guarded_cells_ = 0;
};

}  // namespace ashlar::tools
